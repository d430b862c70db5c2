// The ACL of a node: shown in words, and edited as a list with a box for each permission.
import { asks, el, spelled, stored, trouble, unspelled } from './elements.js'
import { closeForm, openForm } from './memory.js'
import { noticeArea, showConflict } from './notices.js'
import { poll, user } from './server.js'
import { write } from './writing.js'

export const openACL = ['world:anyone:cdrwa']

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

export const withACLAdvice = message => /invalid ACL$/.test(message) ? `${message}. Check each id against its scheme; the scheme auth needs a login.` : message

export function aclButton(card, path, node) {
  const button = el('button', { type: 'button' }, 'Edit ACL')
  button.addEventListener('click', () => {
    const acl = node.acl ?? []
    if (acl.some(entry => /[\n\ufffd]/.test(entry))) return trouble("This ACL has characters that a field cannot hold. Use setAcl in 'zabkeeper cli'.")
    showEditor(card, path, acl, node.stat)
  })
  return button
}

// aclEditor makes a row for each entry, and a button that adds one.
export function aclEditor(acl) {
  const rows = el('div', { className: 'cards' })
  const add = el('button', { type: 'button', className: 'repeats' }, 'Add an entry')
  const show = entries => rows.replaceChildren(...entries.map(entry => row(parse(entry))))
  add.addEventListener('click', () => {
    rows.append(row({ scheme: 'auth', id: '', letters: 'cdrwa' }))
    rows.lastChild.querySelector('select').focus()
  })
  show(acl)
  return { element: el('div', { className: 'cards' }, rows, el('div', {}, add)), show, entries: () => [...rows.children].map(entryOf) }
}

// isStoredAs reports whether an ACL is what the servers make of some entries. They put the login with this name in the place of the scheme auth.
export function isStoredAs(entries, name, acl) {
  const isLogin = ({ scheme, id }) => scheme === 'sasl' ? id === name : scheme === 'digest' && id.startsWith(name + ':')
  const becomes = (entry, kept) => entry === kept || entry === `auth::${parse(kept).letters}` && isLogin(parse(kept))
  return entries.every(entry => acl.some(kept => becomes(entry, kept))) && acl.every(kept => entries.some(entry => becomes(entry, kept)))
}

// showEditor saves over the version that the user began with, whose stat is 'seen'. Only Overwrite replaces a later one.
function showEditor(card, path, before, seen) {
  const acl = aclEditor(before)
  const cancel = el('button', { type: 'button' }, 'Cancel')
  const conflict = noticeArea()
  const form = el('form', { className: 'edit cards' },
    el('div', { className: 'bar' }, el('h2', {}, 'ACL of ', stored(path)), cancel, el('button', { className: 'main' }, 'Save')), conflict, acl.element,
    el('p', { className: 'soft' }, 'An ACL applies to this znode only. Create and delete are about its children, and admin is about the ACL itself.'))
  const isChanged = () => acl.entries().join('\n') !== before.join('\n')
  const close = () => closeForm(path, form)
  function save(over) {
    const after = acl.entries()
    if (!after.length) return trouble('An ACL needs at least one entry.')
    const parameters = { path, version: over.stat.acl_version, czxid: over.stat.czxid }
    const name = user()
    async function find() {
      const now = await poll('acl', { path })
      return now.stat.czxid === over.stat.czxid && now.stat.acl_version === over.stat.acl_version + 1 && isStoredAs(after, name, now.acl) && now
    }
    function done(found) {
      if (acl.entries().join('\n') === after.join('\n')) return close()
      before = found.acl
      seen = found.stat
      conflict.hidden = true
      return 'What you have changed since is not saved yet.'
    }
    confirmACL({ question: 'Change this ACL?', answer: 'Change the ACL', path, before: over.acl, after, warning: lockoutWarning(over.acl, after) },
      () => write(form, { what: 'acl', parameters, body: JSON.stringify(after), find, done, explain }))
  }
  async function explain(error) {
    if (/permission denied$/.test(error.message)) return 'Permission denied. Log in as a user who has the permission admin on this znode.'
    const now = error.status === 409 && await poll('acl', { path }).catch(() => null)
    if (!now || now.stat.acl_version === seen.acl_version && now.stat.czxid === seen.czxid) return withACLAdvice(error.message)
    return showConflict(conflict, error, { subject: 'ACL', agreed: () => save(now), details: describeACL(now.acl) })
  }
  cancel.addEventListener('click', close)
  form.addEventListener('submit', event => {
    event.preventDefault()
    if (isChanged()) save({ acl: before, stat: seen })
    else close()
  })
  openForm(card, path, form, isChanged)
  form.querySelector('select')?.focus()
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

export function confirmACL({ question, answer, path, before, after, warning }, agreed) {
  trouble('')
  const dialog = asks('permit', agreed)
  const line = (mark, className) => entry => el('div', { className }, `${mark} `, ...describeEntry(entry))
  dialog.querySelector('h2').textContent = question
  dialog.querySelector('.main').textContent = answer
  dialog.querySelector('p').replaceChildren(stored(path))
  dialog.querySelector('pre').replaceChildren(...before.filter(entry => after.includes(entry)).map(line(' ', '')),
    ...before.filter(entry => !after.includes(entry)).map(line('−', 'old')),
    ...after.filter(entry => !before.includes(entry)).map(line('+', 'new')))
  Object.assign(dialog.querySelector('.caution'), { textContent: warning, hidden: !warning })
}

// lockoutWarning warns of a change after which its author may be unable to read the znode, or to undo the change. Only the servers know
// which entries match the user, so it warns whenever one that could have matched loses such a permission.
export function lockoutWarning(before, after) {
  const holders = (acl, letter) => acl.map(parse).filter(entry => entry.letters.includes(letter)).map(entry => `${entry.scheme}:${entry.id}`)
  function warning(letter, ifNone, ifOthers) {
    const left = holders(after, letter)
    if (!left.length) return `No entry has the permission ${permissions[letter]}. ${ifNone}`
    if (left.includes('auth:') || left.includes('world:anyone') || holders(before, letter).every(id => left.includes(id))) return ''
    return `An entry loses the permission ${permissions[letter]}. If you are none of the remaining ones, ${ifOthers}`
  }
  return [
    warning('a', 'Only the super user could change this ACL again.', 'you cannot undo this.'),
    warning('r', 'Only the super user could see the data and the children.', 'you cannot see the data and the children.'),
  ].filter(Boolean).join(' ')
}
