// The tree: the children of a node beside what the node has.
import { showChildren } from './children.js'
import { crumbs, el, spelled, stored, trouble, unspelled } from './elements.js'
import { parent } from './paths.js'
import { api, link, pause, poll } from './server.js'
import { showNode } from './znode.js'

const refreshMs = 2000
const patienceMs = 500

// cameFrom is the path that was shown last. After a step up, the keyboard goes on from there.
let cameFrom

export async function showTree(view, path, left) {
  path = path.replace(/(.)\/+$/, '$1')
  const from = cameFrom
  cameFrom = path
  addEventListener('keydown', event => onKey(event, path), { signal: left })
  const waiting = () => el('section', { className: 'card' }, el('p', { className: 'soft waiting' }, 'Waiting for the server…'))
  const stale = el('p', { className: 'caution', role: 'status', hidden: true })
  view.replaceChildren(el('div', { className: 'place' }, crumbs(path, link), goTo(path)), stale, el('div', { className: 'tree' }, waiting(), waiting()))
  const [list, detail] = view.querySelectorAll('.tree > section')
  explainWaiting(view.querySelector('.tree > :last-child .waiting'))
  try {
    const node = await api('GET', 'node', { path })
    keepCurrent(await showCards(list, detail, path, node), stale, left)
    if (document.activeElement === view && from && from !== path && parent(from) === path) {
      [...list.querySelectorAll('a')].find(a => a.getAttribute('href') === link(from))?.focus()
    }
  } catch (e) {
    if (left.aborted) return
    trouble(/permission denied$/.test(e.message) ? `Permission denied. Log in as a user who may read ${path}.` : e.message)
    list.replaceChildren(el('a', { href: link(parent(path)) }, '↑ ' + parent(path)))
    detail.replaceChildren(el('h2', {}, stored(path)), el('p', { className: 'soft' }, 'This znode cannot be shown.'))
  }
}

// explainWaiting adds the cluster's verdict to a line that is still there after a moment.
async function explainWaiting(line) {
  await pause(patienceMs)
  if (!line.isConnected) return
  const reason = await poll('cluster').then(({ verdict }) => verdict.level === 'ok' ? 'It is busy.' : verdict.summary, e => e.message)
  line.append(' ', el('a', { href: '#/' }, reason))
}

// showCards shows a node and a list, and returns a function that brings both up to date.
// A node without children is shown among those of its parent, until it gets some.
async function showCards(list, detail, path, node) {
  const updateNode = showNode(detail, path, node)
  let isLeaf = !node.stat.children && path !== '/'
  const showList = () => {
    list.parentElement.classList.toggle('leaf', isLeaf)
    return showChildren(list, isLeaf ? parent(path) : path, path)
  }
  let updateList = await showList()
  async function updateDetail() {
    if (JSON.stringify(await poll('stat', { path })) === JSON.stringify(node.stat)) return // the data may be large
    Object.assign(node, { container: false, ttl_ms: 0 }, await poll('node', { path }))
    updateNode()
    if (isLeaf && node.stat.children) {
      isLeaf = false
      updateList = await showList()
    }
  }
  return async () => {
    const [ofDetail, ofList] = await Promise.allSettled([updateDetail(), updateList()])
    if (ofDetail.reason) throw ofDetail.reason
    if (ofList.reason && ofList.reason.status !== 403) throw ofList.reason // the user may read the node, but not its parent
  }
}

// keepCurrent updates the view while it can be seen, and says so if that fails. It leaves the line for errors to the user's actions.
async function keepCurrent(update, stale, left) {
  for (await pause(refreshMs); !left.aborted; await pause(refreshMs)) {
    if (document.hidden) continue
    try {
      await update()
      stale.hidden = true
    } catch (e) {
      stale.replaceChildren(el('span', {}, e.status === 404 ? 'This znode has been deleted. You see its last state.' : `What you see may be out of date. ${e.message}`))
      stale.hidden = false
      if (e.status === 401) return // a login that has become wrong would fail again and again
    }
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
