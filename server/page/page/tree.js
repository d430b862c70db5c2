// The tree: the children of a node beside what the node has.
import { aclButton, describeACL } from './acl.js'
import { asText, formsOf, fromBase64 } from './data.js'
import { deleteButton } from './deletion.js'
import { asks, crumbs, el, reload, spelled, stored, trouble, unspelled } from './elements.js'
import { time } from './numbers.js'
import { api, mayWrite, link } from './server.js'
import { subtreeButtons } from './subtree.js'
import { ownerOf } from './top.js'

const join = (path, name) => (path === '/' ? '' : path) + '/' + name
const parent = path => path.slice(0, path.lastIndexOf('/')) || '/'

// cameFrom is the path that was shown last. After a step up, the keyboard goes on from there.
let cameFrom

export async function showTree(view, path, left) {
  path = path.replace(/(.)\/+$/, '$1')
  const from = cameFrom
  cameFrom = path
  addEventListener('keydown', event => onKey(event, path), { signal: left })
  const waiting = () => el('section', { className: 'card' }, el('p', { className: 'soft waiting' }, 'Waiting for the server…'))
  view.replaceChildren(el('div', { className: 'place' }, crumbs(path, link), goTo(path)), el('div', { className: 'tree' }, waiting(), waiting()))
  const [list, detail] = view.querySelectorAll('.tree > section')
  try {
    const node = await api('GET', 'node', { path })
    list.parentElement.classList.toggle('leaf', !node.stat.children)
    showNode(detail, path, node)
    await showChildren(list, path, node.stat)
    if (document.activeElement === view && from && from !== path && parent(from) === path) {
      [...list.querySelectorAll('a')].find(a => a.getAttribute('href') === link(from))?.focus()
    }
  } catch (e) {
    if (left.aborted) return
    trouble(e.status === 403 ? `Permission denied. Log in as a user who may read ${path}.` : e.message)
    list.replaceChildren(el('a', { href: link(parent(path)) }, '↑ ' + parent(path)))
    detail.replaceChildren(el('h2', {}, stored(path)), el('p', { className: 'soft' }, 'This znode cannot be shown.'))
  }
}

// Arrows move through the children, and up and down the tree.
function onKey(event, path) {
  if (event.target.closest('dialog, form.edit, select') || event.ctrlKey || event.metaKey || event.altKey) return
  if (event.target.closest('input, pre')) { // these need the other keys themselves
    if (event.key !== 'Escape' && (event.key !== 'ArrowDown' || event.target.matches('pre'))) return
    document.getElementById('view').focus({ preventScroll: true })
  }
  const rows = [...document.querySelectorAll('.children a')]
  let at = rows.indexOf(document.activeElement)
  if (at < 0) at = rows.findIndex(a => a.ariaCurrent)
  const to = { ArrowDown: rows[at + 1], ArrowUp: rows[Math.max(at - 1, 0)] }[event.key]
  if (to) to.focus()
  else if (event.key === 'ArrowRight' && at >= 0) rows[at].click()
  else if (event.key === 'ArrowLeft' && path !== '/') location.hash = link(parent(path))
  else if (event.key === '/') document.querySelector('.path input').select()
  else return
  event.preventDefault()
}

function goTo(path) {
  const input = el('input', { value: spelled(path), spellcheck: false, ariaLabel: 'Path' })
  const form = el('form', { className: 'path' }, input, el('button', {}, 'Go'))
  form.addEventListener('submit', event => {
    event.preventDefault()
    location.hash = link('/' + unspelled(input.value).split('/').filter(Boolean).join('/'))
  })
  return form
}

// A node may have a million children: they come in pages, and by the beginning of their names.
// One that has none is shown among those of its parent.
async function showChildren(card, shown, stat) {
  const path = stat.children || shown === '/' ? shown : parent(shown)
  const rows = el('ul', { className: 'children' })
  const more = el('button', { type: 'button', hidden: true }, 'Show more')
  const find = el('input', { placeholder: 'Names that begin with…', ariaLabel: 'Names that begin with', spellcheck: false })
  let after = ''
  let search = 0
  async function load(fresh) {
    const mine = fresh ? ++search : search
    try {
      const page = await api('GET', 'children', { path, prefix: find.value, after: fresh ? '' : after })
      if (mine !== search) return // the next search is under way
      if (fresh) rows.replaceChildren()
      const added = page.children.map(child => row(path, child, shown))
      rows.append(...added)
      if (!fresh) added[0]?.firstChild.focus() // the button may disappear
      after = page.children.at(-1)?.name ?? ''
      more.hidden = !page.more
      if (!rows.firstChild && find.value) rows.append(el('li', { className: 'soft' }, 'No such name'))
    } catch (e) {
      trouble(e.message)
    }
  }
  more.addEventListener('click', () => load(false))
  find.addEventListener('input', () => load(true))
  const title = path !== shown ? 'In ' + path : stat.children === 1 ? '1 child' : `${stat.children.toLocaleString()} children`
  card.replaceChildren(el('div', { className: 'bar' }, el('h2', {}, title)), find,
    el('ul', { className: 'children' }, shown === '/' ? '' : el('li', {}, el('a', { href: link(parent(shown)) }, '↑ ' + parent(shown)))), rows, more)
  await load(true)
}

function row(path, child, shown) {
  const about = !child.stat ? 'locked' : child.stat.children ? child.stat.children.toLocaleString() + ' ›' : child.stat.owner ? 'ephemeral' : ''
  const to = join(path, child.name)
  return el('li', {}, el('a', { href: link(to), ariaCurrent: to === shown ? 'page' : null }, stored(child.name), el('span', { className: 'soft' }, about)))
}

function showNode(card, path, node) {
  const bytes = fromBase64(node.data)
  const forms = formsOf(bytes)
  const text = el('pre', { tabIndex: 0, ariaLabel: 'Data' })
  const choice = el('select', { ariaLabel: 'Show data as' }, ...Object.keys(forms).map(name => el('option', {}, name)))
  const render = () => text.replaceChildren(stored(forms[choice.value]()))
  choice.addEventListener('change', render)
  render()
  const s = node.stat
  const facts = [['Created', time(s.created)], ['Changed', time(s.changed)], ['Version', `${s.version} of the data, ${s.acl_version} of the ACL`],
    ['Length', s.length === 1 ? '1 byte' : `${s.length.toLocaleString()} bytes`], ['Transactions', `${s.czxid} created, ${s.mzxid} changed, ${s.pzxid} children`],
    s.owner ? ['Ephemeral', el('a', { href: '#/sessions/' + s.owner }, `of session ${s.owner}`)] : null,
    s.owner ? ['Owner', ownerOf(s.owner)] : null]
  const bar = el('div', { className: 'bar title' }, el('h2', {}, stored(path.slice(path.lastIndexOf('/') + 1) || '/')))
  const dataBar = el('div', { className: 'bar' }, el('h3', {}, 'Data'), bytes.length ? choice : null)
  const aclBar = el('div', { className: 'bar' }, el('h3', {}, 'ACL'))
  if (!s.owner) bar.append(...subtreeButtons(card, path, reload))
  if (mayWrite()) {
    if (!s.owner) bar.append(createButton(path))
    if (path !== '/') bar.append(deleteButton(path, () => { location.hash = link(parent(path)) }))
    if (forms.text) dataBar.append(editButton(card, path, node, asText(bytes)))
    aclBar.append(aclButton(card, path, node))
  }
  card.replaceChildren(bar, dataBar, bytes.length ? text : el('p', { className: 'soft' }, node.data === null ? 'No data (null)' : 'No data (0 bytes)'),
    el('section', { className: 'part' }, aclBar, describeACL(node.acl ?? [])),
    el('dl', { className: 'part' }, ...facts.filter(Boolean).flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)])))
}

// change does something, and says why where it was refused.
async function change(method, parameters, body, then) {
  try {
    await api(method, 'node', parameters, body)
    trouble('')
    then()
  } catch (e) {
    trouble(e.status === 409 && e.message.includes('version') ? 'Another client has changed this znode since you read it. Cancel shows what it has now.' : e.message)
  }
}

function editButton(card, path, node, text) {
  const edit = el('button', { type: 'button' }, 'Edit data')
  const end = text.includes('\r\n') ? '\r\n' : '\n' // a textarea only has \n
  edit.addEventListener('click', () => {
    if (text.replace(/\r\n?|\n/g, end) !== text) return trouble("This data has different line ends. Use 'zabkeeper edit'.")
    const area = el('textarea', { value: text, rows: Math.min(24, text.split('\n').length + 3), spellcheck: false, ariaLabel: 'New data' })
    const save = el('button', { className: 'main' }, 'Save')
    const cancel = el('button', { type: 'button' }, 'Cancel')
    const form = el('form', { className: 'edit' }, el('div', { className: 'bar' }, el('h2', {}, stored(path)), cancel, save), area)
    if (spelled(area.value) !== area.value) form.append(el('p', { className: 'soft' }, 'This field hides some characters of the data, and keeps them.'))
    cancel.addEventListener('click', reload)
    form.addEventListener('keydown', event => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit()
      if (event.key === 'Escape' && area.value.replaceAll('\n', end) === text) reload() // never drops what was typed
    })
    form.addEventListener('submit', event => {
      event.preventDefault()
      change('PUT', { path, version: node.stat.version }, area.value.replaceAll('\n', end), reload)
    })
    card.replaceChildren(form)
    area.focus()
  })
  return edit
}

function createButton(path) {
  const create = el('button', { type: 'button' }, 'New child')
  create.addEventListener('click', () => asks('create', form => {
    const made = join(path, form.name.value)
    change('PUT', { path: made, create: '' }, form.data.value, () => { location.hash = link(made) })
  }))
  return create
}
