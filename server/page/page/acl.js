// The ACL of a node: shown in words, and edited as a list with a box for each permission.
import { asks, el, reload, spelled, stored, trouble, unspelled } from './elements.js'
import { api } from './server.js'

const permissions = { c: 'create', d: 'delete', r: 'read', w: 'write', a: 'admin' }

// examples has the id that each scheme expects.
const examples = { world: 'anyone', auth: 'your login', digest: 'user:HASH', sasl: 'user', x509: 'CN=name', ip: '10.0.0.0/24' }

// An entry is scheme:id:permissions, and the id may have colons.
function parse(entry) {
  const first = entry.indexOf(':')
  const last = entry.lastIndexOf(':')
  return { scheme: entry.slice(0, first), id: entry.slice(first + 1, last), letters: entry.slice(last + 1) }
}

const inWords = letters => [...letters].map(letter => permissions[letter]).join(', ') || 'nothing'

const describeEntry = entry => [stored(entry), el('span', { className: 'soft' }, '  ' + inWords(parse(entry).letters))]

export const describeACL = acl => el('div', {}, ...acl.map(entry => el('div', {}, ...describeEntry(entry))))

export function aclButton(card, path, node) {
  const button = el('button', { type: 'button' }, 'Edit ACL')
  button.addEventListener('click', () => {
    const acl = node.acl ?? []
    if (acl.some(entry => /[\n\ufffd]/.test(entry))) return trouble("This ACL has characters that a field cannot hold. Use setAcl in 'zabkeeper cli'.")
    card.replaceChildren(editor(path, acl, node.stat))
    card.querySelector('select').focus()
  })
  return button
}

function editor(path, before, { acl_version: version, czxid }) {
  const rows = el('div', { className: 'cards' }, ...before.map(entry => row(parse(entry))))
  const add = el('button', { type: 'button' }, 'Add an entry')
  const cancel = el('button', { type: 'button' }, 'Cancel')
  const form = el('form', { className: 'edit cards' },
    el('div', { className: 'bar' }, el('h2', {}, 'ACL of ', stored(path)), cancel, el('button', { className: 'main' }, 'Save')), rows, el('div', {}, add),
    el('p', { className: 'soft' }, 'An ACL applies to this znode only. Create and delete are about its children, and admin is about the ACL itself.'))
  add.addEventListener('click', () => {
    rows.append(row({ scheme: 'auth', id: '', letters: 'cdrwa' }))
    rows.lastChild.querySelector('select').focus()
  })
  cancel.addEventListener('click', reload)
  form.addEventListener('submit', event => {
    event.preventDefault()
    const after = [...rows.children].map(entryOf)
    if (!after.length) return trouble('An ACL needs at least one entry.')
    if (after.join('\n') === before.join('\n')) return reload()
    confirm(path, before, after, () => api('PUT', 'acl', { path, version, czxid }, JSON.stringify(after)).then(reload, e => trouble(explain(e))))
  })
  return form
}

function explain(error) {
  if (error.status === 409) return 'Another client has changed this ACL since you read it. Cancel shows what it is now.'
  if (error.status === 403) return 'Permission denied. Log in as a user who has the permission admin on this znode.'
  if (error.status === 400) return `${error.message}. Check each id against its scheme; the scheme auth needs a login.`
  return error.message
}

function row({ scheme, id, letters }) {
  const schemes = el('select', { ariaLabel: 'Scheme' }, ...[...new Set([...Object.keys(examples), scheme])].map(
    name => el('option', { value: name, selected: name === scheme }, name)))
  const field = el('input', { value: spelled(id), ariaLabel: 'Id', spellcheck: false })
  const boxes = Object.entries(permissions).map(([letter, name]) =>
    el('label', {}, el('input', { type: 'checkbox', value: letter, checked: letters.includes(letter) }), name))
  const remove = el('button', { type: 'button' }, 'Remove')
  const made = el('div', { className: 'entry' }, schemes, field, el('div', { className: 'boxes' }, ...boxes), remove)
  const fit = () => Object.assign(field, { placeholder: examples[schemes.value] ?? '', disabled: ['world', 'auth'].includes(schemes.value), required: true })
  schemes.addEventListener('change', () => {
    field.value = schemes.value === 'world' ? 'anyone' : ''
    fit()
  })
  remove.addEventListener('click', () => {
    made.parentElement.nextSibling.firstChild.focus()
    made.remove()
  })
  fit()
  return made
}

function entryOf(row) {
  const letters = [...row.querySelectorAll(':checked[type=checkbox]')].map(box => box.value).join('')
  return `${row.querySelector('select').value}:${unspelled(row.querySelector('input').value)}:${letters}`
}

function confirm(path, before, after, agreed) {
  trouble('')
  const dialog = asks('permit', agreed)
  const line = (mark, className) => entry => el('div', { className }, `${mark} `, ...describeEntry(entry))
  dialog.querySelector('p').replaceChildren(stored(path))
  dialog.querySelector('pre').replaceChildren(...before.filter(entry => after.includes(entry)).map(line(' ', '')),
    ...before.filter(entry => !after.includes(entry)).map(line('−', 'old')),
    ...after.filter(entry => !before.includes(entry)).map(line('+', 'new')))
  const warning = caution(before, after)
  Object.assign(dialog.querySelector('.caution'), { textContent: warning, hidden: !warning })
}

// caution warns of a change that its author may be unable to undo.
function caution(before, after) {
  const admins = acl => acl.map(parse).filter(entry => entry.letters.includes('a')).map(entry => `${entry.scheme}:${entry.id}`)
  const left = admins(after)
  if (!left.length) return 'No entry has the permission admin. Only the super user could change this ACL again.'
  if (left.includes('auth:') || left.includes('world:anyone') || admins(before).every(id => left.includes(id))) return ''
  return 'An entry loses the permission admin. If you are none of the remaining ones, you cannot undo this.'
}
