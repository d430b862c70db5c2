// The one way in which the page changes the tree.
import { inform, sentence, trouble } from './elements.js'
import { pause } from './loading.js'
import { api, atLogOut, noteChange, passwordHint } from './server.js'

// whileBusy disables a button, or the controls of a form, until work has ended. It does nothing if they are busy already.
export async function whileBusy(scope, work) {
  if (scope.ariaBusy) return
  const controls = [...scope.elements ?? [scope]].filter(control => !control.disabled)
  const focused = document.activeElement
  scope.ariaBusy = 'true'
  for (const control of controls) control.disabled = true
  try {
    await work()
  } finally {
    scope.ariaBusy = null
    for (const control of controls) control.disabled = false
    if (document.activeElement === document.body) focused.focus({ preventScroll: true })
  }
}

const unknownOutcome = 'the change was not confirmed, so its outcome is unknown; it may still take effect'

// unconfirmed has the attempts of each form or button whose outcome is unknown.
const unconfirmed = new WeakMap()

// write sends a change once, and decides its outcome: stored, refused or unknown. Only the server's answer can refuse a change. A read
// that misses it proves nothing, because it may still commit.
//   - done is called when the change is stored. If a read has shown that, done gets the result of find, and the user may have typed more.
//     It may return a sentence about that.
//   - find reads the tree, and returns what it has read if that shows this change.
//   - explain gets the error otherwise. It may return a better text, or '' if it has shown the error itself. The error has mayBeStored
//     if this attempt or an earlier one is unknown, and an addition that must follow any text.
// The user may be in another view by then, so the messages name the znode.
export function write(scope, { method = 'PUT', what, parameters, body, find, done, explain = e => e.message }) {
  const named = text => text.includes(parameters.path) ? text : `${parameters.path}: ${text}`
  const attempts = unconfirmed.get(scope) ?? new Set()
  unconfirmed.set(scope, attempts)
  async function confirmByReading() {
    const found = await find().catch(() => null)
    if (!found || !attempts.has(confirmByReading)) return false
    attempts.clear()
    noteChange()
    inform(named(`your earlier attempt was stored. ${done(found) ?? ''}`))
    return true
  }
  return whileBusy(scope, async () => {
    trouble('')
    const loggedOut = atLogOut()
    const error = await api(method, what, parameters, body).then(() => null, e => e)
    noteChange()
    if (!error) {
      attempts.clear()
      return done()
    }
    if (!error.isFromServer) Object.assign(error, { message: unknownOutcome, isUnconfirmed: true })
    if (error.isUnconfirmed) {
      attempts.add(confirmByReading)
      keepLooking(() => scope.ariaBusy || confirmByReading(), () => attempts.has(confirmByReading) && !loggedOut.aborted)
    } else {
      for (const earlier of attempts) if (await earlier()) return
    }
    error.mayBeStored = attempts.size > 0
    error.addition = (error.mayBeStored && !error.isUnconfirmed ? ' The outcome of your earlier attempt is unknown.' : '') +
      (error.status === 403 && passwordHint() ? `${passwordHint()} To correct it and keep your draft, press Log out, and then Log in again.` : '')
    const text = await explain(error)
    if (text) trouble(sentence(named(text)) + error.addition)
  })
}

const lookingMs = 10 * 60_000

// keepLooking looks less and less often, because a look at an import sends its whole file.
async function keepLooking(look, isNeeded) {
  for (const began = Date.now(); isNeeded() && Date.now() - began < lookingMs;) {
    await pause(Math.max(2000, (Date.now() - began) / 5))
    if (isNeeded()) await look()
  }
}

// The second click of a double click, or a key that is held, would press whatever has taken the place of the first button.
addEventListener('click', event => {
  if (event.detail > 1 && event.target.closest('a, button:not(.repeats)')) swallow(event)
}, true)
addEventListener('keydown', event => {
  if (event.repeat && event.key === 'Enter' && (event.ctrlKey || event.metaKey || !event.target.matches('textarea'))) swallow(event)
}, true)

function swallow(event) {
  event.preventDefault()
  event.stopPropagation()
}
