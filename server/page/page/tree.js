// The tree: the children of a node beside what the node has.
import { el, trouble } from './elements.js'
import { api, jsonTokens, mayWrite, time, link } from './server.js'
import { subtreeButtons } from './subtree.js'

const join = (path, name) => (path === '/' ? '' : path) + '/' + name
const parent = path => path.slice(0, path.lastIndexOf('/')) || '/'

export async function showTree(view, path) {
  path = path.replace(/(.)\/+$/, '$1')
  const keys = event => onKey(event, path)
  addEventListener('keydown', keys)
  view.replaceChildren(goTo(path), el('div', { className: 'tree' }, el('section', { className: 'card' }), el('section', { className: 'card' })))
  const [list, detail] = view.querySelectorAll('.tree > section')
  try {
    const node = await api('GET', 'node', { path })
    list.parentElement.classList.toggle('leaf', !node.stat.children)
    showNode(detail, path, node)
    await showChildren(list, path, node.stat)
  } catch (e) {
    trouble(e.status === 403 ? `Permission denied. Log in as a user who may read ${path}.` : e.message)
    list.replaceChildren(el('a', { href: link(parent(path)) }, '↑ ' + parent(path)))
    detail.replaceChildren(el('h2', {}, path))
  }
  return () => removeEventListener('keydown', keys)
}

// Arrows move through the children, and up and down the tree.
function onKey(event, path) {
  if (event.target.closest('input, textarea, select, dialog') || event.ctrlKey || event.metaKey || event.altKey) return
  const rows = [...document.querySelectorAll('.children a')]
  const at = rows.indexOf(document.activeElement)
  const to = { ArrowDown: rows[at + 1], ArrowUp: rows[Math.max(at - 1, 0)] }[event.key]
  if (to) to.focus()
  else if (event.key === 'ArrowRight' && at >= 0) rows[at].click()
  else if (event.key === 'ArrowLeft' && path !== '/') location.hash = link(parent(path))
  else if (event.key === '/') document.querySelector('.path input').select()
  else return
  event.preventDefault()
}

function goTo(path) {
  const input = el('input', { value: path, spellcheck: false, ariaLabel: 'Path' })
  const form = el('form', { className: 'path' }, input, el('button', {}, 'Go'))
  form.addEventListener('submit', event => {
    event.preventDefault()
    location.hash = link('/' + input.value.split('/').filter(Boolean).join('/'))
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
      rows.append(...page.children.map(child => row(path, child, shown)))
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
  return el('li', {}, el('a', { href: link(to), ariaCurrent: to === shown ? 'page' : null }, el('span', { className: 'mono' }, child.name), el('span', { className: 'soft' }, about)))
}

function showNode(card, path, node) {
  const bytes = Uint8Array.from(atob(node.data ?? ''), c => c.charCodeAt(0))
  const forms = formsOf(bytes)
  const text = el('pre', { tabIndex: 0, ariaLabel: 'Data' })
  const choice = el('select', { ariaLabel: 'Show data as' }, ...Object.keys(forms).map(name => el('option', {}, name)))
  const render = () => { text.textContent = forms[choice.value]() }
  choice.addEventListener('change', render)
  render()
  const s = node.stat
  const facts = [['Created', time(s.created)], ['Changed', time(s.changed)], ['Version', `${s.version}, access list ${s.acl_version}`],
    ['Length', s.length === 1 ? '1 byte' : `${s.length.toLocaleString()} bytes`], ['Transactions', `${s.czxid} created, ${s.mzxid} changed, ${s.pzxid} children`],
    ['Access', (node.acl ?? []).join(', ')], s.owner ? ['Ephemeral', el('a', { href: '#/sessions/' + s.owner }, `of session ${s.owner}`)] : null]
  const bar = el('div', { className: 'bar' }, el('h2', { className: 'mono' }, path), bytes.length ? choice : null)
  if (!s.owner) bar.append(...subtreeButtons(card, path, reload))
  if (mayWrite()) {
    if (!s.owner) bar.append(createButton(path))
    if (forms.text || !bytes.length) bar.append(editButton(card, path, node, new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)))
    if (path !== '/') bar.append(deleteButton(path, s.version))
  }
  card.replaceChildren(bar, bytes.length ? text : el('p', { className: 'soft' }, 'No data'),
    el('dl', {}, ...facts.filter(Boolean).flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)])))
}

// formsOf says as what data can be shown, the most telling first.
function formsOf(bytes) {
  const forms = {}
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    if (!/[\0-\x08\x0e-\x1f]/.test(text)) {
      try {
        const value = JSON.parse(text)
        if (value !== null && typeof value === 'object') forms.JSON = () => indented(text)
      } catch { /* it is other text */ }
      forms.text = () => text
    }
  } catch { /* it is no text */ }
  forms.hex = () => dump(bytes)
  return forms
}

const indentMax = 40

// indented changes only the white space of JSON. Parsing and writing it would round numbers and reorder keys.
function indented(text) {
  let depth = 0
  const line = () => '\n' + '  '.repeat(Math.min(depth, indentMax))
  return text.match(jsonTokens).map((token, i, all) => {
    switch (token) {
      case '{': case '[': depth++; return '}]'.includes(all[i + 1]) ? token : token + line()
      case '}': case ']': depth--; return '{['.includes(all[i - 1]) ? token : line() + token
      case ',': return token + line()
      case ':': return ': '
      default: return token
    }
  }).join('')
}

const dumpMax = 16384

function dump(bytes) {
  const lines = []
  for (let i = 0; i < Math.min(bytes.length, dumpMax); i += 16) {
    const part = [...bytes.subarray(i, i + 16)]
    lines.push(i.toString(16).padStart(6, '0') + '  ' + part.map(b => b.toString(16).padStart(2, '0')).join(' ').padEnd(49) +
      part.map(b => b >= 32 && b < 127 ? String.fromCharCode(b) : '.').join(''))
  }
  if (bytes.length > dumpMax) lines.push(`and ${(bytes.length - dumpMax).toLocaleString()} bytes more`)
  return lines.join('\n')
}

const reload = () => dispatchEvent(new HashChangeEvent('hashchange'))

// change does something, and says why where it was refused.
async function change(method, parameters, body, then) {
  try {
    await api(method, 'node', parameters, body)
    trouble('')
    then()
  } catch (e) {
    trouble(e.status === 409 && e.message.includes('version') ? 'Another client has changed this node since you read it. Cancel shows what it has now.' : e.message)
  }
}

function editButton(card, path, node, text) {
  const edit = el('button', { type: 'button' }, 'Edit')
  const end = text.includes('\r\n') ? '\r\n' : '\n' // a textarea only has \n
  if (text.replace(/\r\n?|\n/g, end) !== text) {
    edit.disabled = true
    edit.title = "This data has different line ends. Use 'zabkeeper edit'."
  }
  edit.addEventListener('click', () => {
    const area = el('textarea', { value: text, rows: Math.min(24, text.split('\n').length + 3), spellcheck: false, ariaLabel: 'New data' })
    const save = el('button', { className: 'main' }, 'Save')
    const cancel = el('button', { type: 'button' }, 'Cancel')
    const form = el('form', {}, el('div', { className: 'bar' }, el('h2', { className: 'mono' }, path), cancel, save), area)
    cancel.addEventListener('click', reload)
    form.addEventListener('submit', event => {
      event.preventDefault()
      change('PUT', { path, version: node.stat.version }, area.value.replaceAll('\n', end), reload)
    })
    card.replaceChildren(form)
    area.focus()
  })
  return edit
}

// asks opens a dialog, and calls then with its form when it was agreed to.
function asks(id, then) {
  const dialog = document.getElementById(id)
  dialog.returnValue = ''
  dialog.onclose = () => {
    const form = dialog.querySelector('form')
    if (dialog.returnValue === 'ok') then(form)
    form.reset()
  }
  dialog.showModal()
  return dialog
}

function createButton(path) {
  const create = el('button', { type: 'button' }, 'New child')
  create.addEventListener('click', () => asks('create', form => {
    const made = join(path, form.name.value)
    change('PUT', { path: made, create: '' }, form.data.value, () => { location.hash = link(made) })
  }))
  return create
}

function deleteButton(path, version) {
  const remove = el('button', { type: 'button' }, 'Delete')
  remove.addEventListener('click', () => {
    asks('remove', () => change('DELETE', { path, version }, undefined, () => { location.hash = link(parent(path)) })).querySelector('p').textContent = path
  })
  return remove
}
