// Editing the data of a znode, and creating one. An error never costs what was typed.
import { asText, fromBase64 } from './data.js'
import { el, reload, spelled, stored, trouble } from './elements.js'
import { join } from './paths.js'
import { api, link } from './server.js'

// draft is an edit that could not be saved. It outlasts its view, because logging in shows the view again.
let draft = null

export function editButton(card, path, node) {
  const edit = el('button', { type: 'button' }, 'Edit data')
  edit.addEventListener('click', () => {
    const before = asText(fromBase64(node.data))
    if (before.replace(/\r\n?|\n/g, lineEnd(before)) !== before) return trouble("This data has different line ends. Use 'zabkeeper edit'.")
    showEditor(card, { path, version: node.stat.version, czxid: node.stat.czxid, before, typed: before })
  })
  return edit
}

export function resumeEdit(card, path) {
  if (draft?.path === path) showEditor(card, draft)
}

const lineEnd = text => text.includes('\r\n') ? '\r\n' : '\n' // a textarea only has \n

function showEditor(card, edit) {
  const { path, version, czxid, before } = edit
  const area = el('textarea', { value: edit.typed, rows: Math.min(24, edit.typed.split('\n').length + 3), spellcheck: false, ariaLabel: 'New data' })
  const save = el('button', { className: 'main' }, 'Save')
  const cancel = el('button', { type: 'button' }, 'Cancel')
  const warning = el('p', { className: 'caution', role: 'alert', hidden: true })
  const form = el('form', { className: 'edit' }, el('div', { className: 'bar' }, el('h2', {}, stored(path)), cancel, save), area, warning)
  if (spelled(area.value) !== area.value) form.append(el('p', { className: 'soft' }, 'This field hides some characters of the data, and keeps them.'))
  const typed = () => area.value.replaceAll('\n', lineEnd(before))
  function warn(text) {
    warning.replaceChildren(el('span', {}, text))
    warning.hidden = !text
    save.textContent = text ? 'Save anyway' : 'Save'
  }
  function close() {
    draft = null
    reload()
  }
  cancel.addEventListener('click', close)
  area.addEventListener('input', () => {
    edit.typed = area.value
    warn('')
  })
  form.addEventListener('keydown', event => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit()
    if (event.key === 'Escape' && typed() === before) close() // never drops what was typed
  })
  form.addEventListener('submit', event => {
    event.preventDefault()
    const damage = damageToJSON(before, typed())
    if (damage && warning.hidden) return warn(`The data was valid JSON, but your text is not: ${damage}`)
    api('PUT', 'node', { path, version, czxid }, typed()).then(close, e => {
      draft = edit
      trouble(e.status === 409 && /version|created again/.test(e.message) ? 'Another client has changed this znode since you read it. Cancel shows what it has now.' : e.message)
    })
  })
  card.replaceChildren(form)
  area.focus()
}

// damageToJSON says what is wrong with a text that replaces a JSON object or array. A bare number is more likely to be plain text.
function damageToJSON(before, after) {
  return /^\s*[{[]/.test(before) && !syntaxError(before) ? syntaxError(after) : ''
}

function syntaxError(text) {
  try {
    JSON.parse(text)
    return ''
  } catch (e) {
    return e.message
  }
}

export function createButton(path) {
  const create = el('button', { type: 'button' }, 'New child')
  create.addEventListener('click', () => askForChild(path))
  return create
}

// askForChild keeps its dialog open until the znode exists. After an error, the text also outlasts Cancel, so that the user can log in.
function askForChild(path) {
  const dialog = document.getElementById('create')
  const form = dialog.querySelector('form')
  const error = form.querySelector('.caution')
  error.hidden = true
  form.onsubmit = async event => {
    if (event.submitter?.value === 'cancel') {
      if (error.hidden) form.reset()
      return
    }
    event.preventDefault()
    const made = join(path, form.name.value)
    try {
      await api('PUT', 'node', { path: made, create: '' }, form.data.value)
    } catch (e) {
      error.replaceChildren(el('span', {}, e.message))
      error.hidden = false
      return
    }
    form.reset()
    dialog.close()
    location.hash = link(made)
  }
  dialog.showModal()
}
