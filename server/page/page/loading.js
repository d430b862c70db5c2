// The loop that loads every view, and keeps it current.
import { el, sentence } from './elements.js'
import { restorePosition } from './memory.js'
import { loadSettings } from './server.js'

const refreshMs = 2000

export const pause = ms => new Promise(over => setTimeout(over, ms))

// repeat calls step until the signal comes. A step may return how long to pause after it.
export async function repeat(step, left) {
  while (!left.aborted) await pause(await step() ?? refreshMs)
}

// The line for a failed load. The errors of the user's actions have their own, which a load must not clear.
const line = document.getElementById('stale')

export function stale(text) {
  line.replaceChildren(el('span', {}, text))
  line.hidden = !text
}

// keepLoading calls load while the view can be seen, also after errors. It shows an error until a load succeeds.
export function keepLoading(load, left) {
  let hasLoaded = false
  repeat(async () => {
    if (document.hidden && hasLoaded) return
    try {
      await loadSettings()
      if (left.aborted) return
      const wait = await load()
      if (left.aborted) return
      stale('')
      restorePosition()
      hasLoaded = true
      return wait
    } catch (e) {
      if (!left.aborted) stale(hasLoaded && e.status !== 404 ? `What you see may be out of date. ${sentence(e.message)}` : e.message)
    }
  }, left)
}
