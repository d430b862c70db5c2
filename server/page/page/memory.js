// What outlasts a view: open forms, the state of lists, and positions.
import { reload } from './elements.js'

const rememberedMax = 200

// memories has the maps and sets that forgetAll empties.
const memories = []

export function untilLogout(memory) {
  memories.push(memory)
  return memory
}

export function forgetAll() {
  for (const memory of memories) memory.clear()
}

// remembered returns a function that gives the object for a key, and makes it at the first call. It forgets those that were used longest ago.
export function remembered(make) {
  const all = untilLogout(new Map())
  return key => {
    const value = all.get(key) ?? make()
    all.delete(key)
    all.set(key, value)
    if (all.size > rememberedMax) all.delete(all.keys().next().value)
    return value
  }
}

const positionOf = remembered(() => ({ top: 0 }))
let position = null // of the current address
let isRestored = false

history.scrollRestoration = 'manual' // the browser would try it before the view has loaded

// leaveAddress is called while the old view is still there.
export function leaveAddress() {
  if (isRestored) position.top = scrollY
  position = positionOf(location.hash)
  isRestored = false
  for (const [key, draft] of drafts) {
    if (!draft.isChanged()) drafts.delete(key)
  }
}

export function restorePosition() {
  if (!isRestored) scrollTo(0, position.top)
  isRestored = true
}

// drafts has the forms that were neither saved nor cancelled, by the path of their znode or by another key. It keeps the elements
// themselves, and so all that was typed or chosen in them.
const drafts = untilLogout(new Map())

export const changedDrafts = () => [...drafts].filter(([, draft]) => draft.isChanged()).map(([key]) => key)

export const draftOf = key => drafts.get(key)?.form

export function keepDraft(key, form, isChanged) { drafts.set(key, { form, isChanged }) }

export function dropDraft(key, form) {
  if (draftOf(key) === form) drafts.delete(key)
}

// openForm puts a form in the place of a znode's card, until closeForm.
export function openForm(card, path, form, isChanged) {
  keepDraft(path, form, isChanged)
  card.replaceChildren(form)
}

export function closeForm(path, form) {
  dropDraft(path, form)
  if (form.isConnected) reload()
}

// fillCard fills the card of a znode, unless a form has taken its place.
export function fillCard(card, path, ...children) {
  if (!card.isConnected) return // a late answer for an earlier view must not take the form away
  const form = draftOf(path)
  if (!form) card.replaceChildren(...children)
  else if (form.parentElement !== card) card.replaceChildren(form)
}

addEventListener('beforeunload', event => {
  if (changedDrafts().length) event.preventDefault()
})
