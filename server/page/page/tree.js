// The tree: the children of a node beside what the node has.
import { showChildren } from './children.js'
import { crumbs, el, spelled, unspelled } from './elements.js'
import { keepLoading, pause } from './loading.js'
import { fillCard } from './memory.js'
import { parent } from './paths.js'
import { link, poll } from './server.js'
import { showMissing, showNode, showUnreadable } from './znode.js'

const patienceMs = 500

// cameFrom is the path that was shown last. After a step up, the keyboard goes on from there.
let cameFrom

export function showTree(view, path, left) {
  path = path.replace(/(.)\/+$/, '$1')
  let from = cameFrom
  cameFrom = path
  addEventListener('keydown', event => onKey(event, path), { signal: left })
  const waiting = () => el('section', { className: 'card' }, el('p', { className: 'soft waiting' }, 'Waiting for the server…'))
  view.replaceChildren(el('div', { className: 'place' }, crumbs(path, link), goTo(path)), el('div', { className: 'tree' }, waiting(), waiting()))
  const [list, detail] = view.querySelectorAll('.tree > section')
  explainWaiting(detail.firstChild)
  fillCard(detail, path, detail.firstChild) // a draft does not wait for the server
  const loadDetail = detailLoader(detail, path)
  let listed // the path whose children are shown
  let loadList
  keepLoading(async () => {
    const node = await loadDetail().catch(async e => {
      if (e.status === 404) await loadList?.().catch(() => {}) // its siblings still change
      if (e.status === 400) list.parentElement.hidden = true // the path is invalid, so there is nothing to wait for
      throw e
    })
    if (left.aborted) return
    // A node without children is shown among those of its parent, until it gets some.
    const dir = path === '/' || node?.stat.children || node && listed === path ? path : parent(path)
    list.parentElement.classList.toggle('value-first', dir !== path || node?.stat.length > 0)
    if (dir !== listed) {
      listed = dir
      loadList = showChildren(list, dir, path, left)
    }
    await loadList()
    if (document.activeElement === view && from && from !== path && parent(from) === path) {
      [...list.querySelectorAll('a')].find(a => a.getAttribute('href') === link(from))?.focus({ preventScroll: list.scrollTop > 0 })
    }
    from = null
  }, left)
}

// explainWaiting adds the cluster's verdict to a line that is still there after a moment.
async function explainWaiting(line) {
  await pause(patienceMs)
  if (!line.isConnected) return
  const reason = await poll('cluster').then(({ verdict }) => verdict.level === 'ok' ? 'It is busy.' : verdict.summary, e => e.message)
  line.append(' ', el('a', { href: '#/' }, reason))
}

// detailLoader returns a function that brings the card of a znode up to date. That returns the znode, or null if it cannot be shown.
function detailLoader(card, path) {
  let node = null
  let updateNode
  let absence // what the card shows instead of the znode
  async function loadNode() {
    if (node && JSON.stringify(await poll('stat', { path })) === JSON.stringify(node.stat)) return // the data may be large
    const current = await poll('node', { path })
    if (node) {
      Object.assign(node, { container: false, ttl_ms: 0 }, current)
      updateNode()
    } else {
      node = current
      absence = undefined
      updateNode = showNode(card, path, node)
    }
  }
  function showAbsence(state, show) {
    node = null
    if (absence !== state) show()
    absence = state
  }
  return async () => {
    try {
      await loadNode()
    } catch (e) {
      if (e.status === 404 && node) throw Object.assign(e, { message: 'This znode has been deleted. You see its last state.' })
      if (e.status === 404) {
        showAbsence('missing', () => showMissing(card, path))
      } else if (/permission denied$/.test(e.message)) {
        const visible = await poll('acl', { path }).catch(e => e.status === 403 ? null : Promise.reject(e))
        showAbsence(JSON.stringify(visible), () => showUnreadable(card, path, visible))
      } else {
        throw e
      }
    }
    return node
  }
}

// Arrows move through the children, and up and down the tree. Space unfolds a child.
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
  else if (event.key === ' ' && event.target.matches('.toggle + a')) event.target.previousSibling.click()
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
