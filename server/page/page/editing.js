// Editing the data of a znode. An error never costs what was typed.
import { asText, dump, fromBase64 } from './data.js'
import { el, spelled, stored, trouble } from './elements.js'
import { closeForm, openForm } from './memory.js'
import { noticeArea, showConflict, showNotice } from './notices.js'
import { poll } from './server.js'
import { write } from './writing.js'

export function editButton(card, path, node) {
  const edit = el('button', { type: 'button' }, 'Edit data')
  edit.addEventListener('click', () => {
    const before = asText(fromBase64(node.data))
    if (before.replace(/\r\n?|\n/g, lineEnd(before)) !== before) return trouble("This data has different line ends. Use 'zabkeeper edit'.")
    showEditor(card, path, before, node.stat)
  })
  return edit
}

const lineEnd = text => text.includes('\r\n') ? '\r\n' : '\n' // a textarea only has \n

// showEditor saves over the version that the user began with, whose stat is 'seen'. Only Overwrite replaces a later one.
function showEditor(card, path, before, seen) {
  const area = el('textarea', { value: before, rows: Math.min(24, before.split('\n').length + 3), spellcheck: false, ariaLabel: 'New data' })
  const cancel = el('button', { type: 'button' }, 'Cancel')
  const warning = noticeArea()
  const conflict = noticeArea()
  const form = el('form', { className: 'edit' },
    el('div', { className: 'bar' }, el('h2', {}, stored(path)), cancel, el('button', { className: 'main' }, 'Save')), warning, conflict, area)
  let accepted // a text that the user wants to save, although it is not JSON
  if (spelled(area.value) !== area.value) form.append(el('p', { className: 'soft' }, 'This field hides some characters of the data, and keeps them.'))
  const end = lineEnd(before)
  const typed = () => area.value.replaceAll('\n', end)
  const close = () => closeForm(path, form)
  function save(over) {
    const damage = typed() !== accepted && damageToJSON(before, typed())
    if (damage) {
      const agreed = () => {
        accepted = typed()
        save(over)
      }
      return showNotice(warning, { text: `The data was valid JSON, but your text is not: ${damage}`, answer: 'Save anyway', agreed })
    }
    warning.hidden = true
    const text = typed()
    async function find() {
      const now = await poll('node', { path })
      return now.stat.czxid === over.czxid && now.stat.version > over.version && asText(fromBase64(now.data)) === text && now
    }
    function done(found) {
      if (typed() === text) return close()
      before = text
      seen = found.stat
      conflict.hidden = true
      return 'What you have typed since is not saved yet.'
    }
    write(form, { what: 'node', parameters: { path, version: over.version, czxid: over.czxid }, body: text, find, done, explain })
  }
  async function explain(error) {
    const now = error.status === 409 && await poll('node', { path }).catch(() => null)
    if (!now || now.stat.mzxid === seen.mzxid) return error.message
    const bytes = fromBase64(now.data)
    return showConflict(conflict, error, {
      subject: 'znode',
      agreed: () => save(now.stat),
      details: el('pre', { tabIndex: 0, ariaLabel: 'The other version' }, stored(asText(bytes) ?? dump(bytes))),
    })
  }
  cancel.addEventListener('click', close)
  area.addEventListener('input', () => { warning.hidden = true })
  form.addEventListener('keydown', event => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit()
    if (event.key === 'Escape' && typed() === before) close() // never drops what was typed
  })
  form.addEventListener('submit', event => {
    event.preventDefault()
    save(seen)
  })
  openForm(card, path, form, () => typed() !== before)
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
