// The one way in which the page changes the tree.
import { trouble } from './elements.js'
import { api, noteChange, passwordHint } from './server.js'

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

const unknownOutcome = 'the change was not confirmed, so its outcome is unknown; it may still take effect; look before you try again'

// write sends a change once, and then calls done. After an error, it calls explain, which may return a better text, or '' if it has
// shown the error itself. The user may be in another view by then, so the message names the znode.
export function write(scope, { method = 'PUT', what, parameters, body, done, explain = e => e.message }) {
  return whileBusy(scope, async () => {
    trouble('')
    const error = await api(method, what, parameters, body).then(() => null, e => e)
    noteChange()
    if (!error) return done()
    if (!error.isFromServer) Object.assign(error, { message: unknownOutcome, isUnconfirmed: true })
    let text = await explain(error)
    if (text && error.status === 403) text = text.replace(/\.?$/, '.') + passwordHint()
    if (text) trouble(text.includes(parameters.path) ? text : `${parameters.path}: ${text}`)
  })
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
