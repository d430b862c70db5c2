// The list of a znode's children, with the holders of a lock, and the search below it.
import { el, renew, stored } from './elements.js'
import { stale } from './loading.js'
import { remembered } from './memory.js'
import { number, plural } from './numbers.js'
import { join, parent } from './paths.js'
import { api, changes, link, poll } from './server.js'

// unfolded has the paths whose children are shown below them, the oldest first. It outlasts a change of the view.
const unfolded = new Set()
const unfoldedMax = 30 // each costs a request at every update

// The state of a list outlasts the view, too. While it is a search, its last result is kept, which is too costly to repeat.
const stateOf = remembered(() => ({ text: '', pages: 1, isSearch: false, result: null, top: 0 }))

// showChildren returns a function that fills a card with the children of path, and brings them up to date.
// A node may have a million children: they come in pages, and by the beginning of their names.
export function showChildren(card, path, shown, left) {
  const state = stateOf(path)
  const title = el('h2', {}, 'In ' + path)
  const find = el('input', { value: state.text, placeholder: 'Name', ariaLabel: 'Names that begin with', required: true, spellcheck: false })
  const form = el('form', { className: 'path' }, find, el('button', { title: `Search all levels below ${path}` }, 'Search'))
  const note = el('p', { className: 'note' })
  const rows = el('ul', { className: 'children' })
  const more = el('button', { type: 'button', className: 'repeats', hidden: true }, 'Show more')
  const up = shown === '/' ? '' : el('li', {}, el('a', { href: link(parent(shown)) }, '↑ ' + parent(shown)))
  const pagesOf = pageReader(path)
  const branchReaders = new Map()
  let latest = 0 // only the answer to the latest request is shown

  function show(sentence, items, hasMore) {
    const focused = rows.contains(document.activeElement) && document.activeElement.href
    renew(note, sentence.filter(Boolean).map(part => typeof part === 'string' ? el('span', {}, part) : part))
    note.hidden = !note.firstChild
    renew(rows, items)
    more.hidden = !hasMore
    if (focused) ([...rows.querySelectorAll('a')].find(a => a.href === focused) ?? document.getElementById('view')).focus({ preventScroll: true })
    if (rows.parentElement) return
    card.replaceChildren(el('div', { className: 'bar' }, title), form, note, el('ul', { className: 'children' }, up), rows, more)
    card.scrollTop = state.top
  }
  async function load() {
    try {
      await (state.isSearch ? loadMatches : loadChildren)(++latest)
    } catch (e) {
      if (e.status !== 403 && (e.status !== 404 || path === shown)) throw e
      show([e.status === 403 ? 'You may not list these znodes.' : 'This parent does not exist.'], [], false)
    }
  }
  async function loadChildren(mine) {
    const prefix = state.text
    const list = await pagesOf(prefix, state.pages)
    list.children.unshift(...await shownIfUnlisted(list, prefix))
    const items = await rowsOf(path, list, prefix)
    if (mine !== latest) return
    if (path === shown) title.textContent = plural(list.count, 'child', 'children')
    if (!items.length && prefix) items.push(el('li', { className: 'soft' }, 'No child begins with this. Search looks further.'))
    show(describeLock(list.lock), items, list.more)
  }
  // The znode that the view shows may belong to a later page.
  async function shownIfUnlisted(list, prefix) {
    const name = shown.slice(shown.lastIndexOf('/') + 1)
    const isShown = child => child.name === name
    if (path === shown || !list.more || !name.startsWith(prefix) || list.children.some(isShown)) return []
    return (await poll('children', { path, prefix: name })).children.filter(isShown)
  }
  async function loadMatches(mine) {
    if (state.result?.changes !== changes) state.result = { changes, found: api('GET', 'search', { path, name: state.text }) }
    const { result } = state
    const found = await result.found.catch(e => {
      if (state.result === result) state.result = null
      throw e
    })
    if (mine === latest) show([describeSearch(found)], found.matches.map(match => row(path, match, shown)), false)
  }
  const rowsOf = (dir, list, prefix) => Promise.all(inOrder(list, prefix).map(async child => {
    const item = row(dir, child, shown, list.lock)
    const to = join(dir, child.name)
    if (child.stat?.children) item.prepend(toggle(to, child.name))
    if (child.stat?.children && unfolded.has(to)) item.append(await branch(to))
    return item
  }))
  // A branch has only the first page of its children.
  async function branch(dir) {
    if (!branchReaders.has(dir)) branchReaders.set(dir, pageReader(dir))
    try {
      const list = await branchReaders.get(dir)('', 1)
      const all = list.more ? el('li', {}, el('a', { href: link(dir) }, `All ${number(list.count)} children`)) : null
      return el('ul', {}, ...await rowsOf(dir, list, ''), all)
    } catch (e) {
      return el('ul', {}, el('li', { className: 'soft' }, e.message))
    }
  }
  const failed = e => { if (!left.aborted) stale(e.message) }
  more.addEventListener('click', () => {
    const links = () => [...rows.querySelectorAll('a')]
    const before = new Set(links().map(a => a.href))
    state.pages++
    load().then(() => links().find(a => !before.has(a.href))?.focus(), failed) // the button may disappear
  })
  rows.addEventListener('click', event => { // not on the buttons, which an update replaces
    const dir = event.target.closest('.toggle')?.value
    if (!dir) return
    if (!unfolded.delete(dir)) unfolded.add(dir)
    if (unfolded.size > unfoldedMax) unfolded.delete(unfolded.values().next().value)
    load().then(() => [...rows.querySelectorAll('.toggle')].find(button => button.value === dir)?.focus({ preventScroll: true }), failed)
  })
  find.addEventListener('input', () => {
    Object.assign(state, { text: find.value, pages: 1, isSearch: false })
    load().catch(failed)
  })
  form.addEventListener('submit', event => {
    event.preventDefault()
    Object.assign(state, { text: find.value, isSearch: true, result: null })
    load().catch(failed)
  })
  left.addEventListener('abort', () => {
    if (rows.isConnected) state.top = card.scrollTop
  })
  return load
}

// pageReader returns a function that reads the first pages of a list. It remembers the kinds of the children, which are costly to ask
// for, and never change.
function pageReader(path) {
  let kinds = new Map()
  const key = child => `${child.stat?.czxid} ${child.name}`
  const isNew = child => child.stat && !child.stat.owner && !kinds.has(key(child))
  return async (prefix, pages) => {
    const list = { children: [], more: true }
    for (let i = 0; i < pages && list.more; i++) {
      const query = { path, prefix, after: list.children.at(-1)?.name ?? '' }
      let page = await poll('children', query)
      if (page.children.some(isNew)) page = await poll('children', { ...query, kinds: '' })
      list.children.push(...page.children.map(child => ({ ...kinds.get(key(child)), ...child })))
      Object.assign(list, { more: page.more, count: page.count, lock: list.lock ?? page.lock })
    }
    kinds = new Map(list.children.map(child => [key(child), { container: child.container, ttl_ms: child.ttl_ms }]))
    return list
  }
}

// inOrder puts the queue of a lock first, in its order. Its first participants are listed even if they belong to a later page or another folder.
function inOrder({ children, lock }, prefix) {
  const unlisted = [...lock?.holders ?? [], ...lock?.waiters ?? []]
    .filter(first => first.name.startsWith(prefix) && !children.some(child => child.place === first.place))
  const place = child => child.place ?? Number.MAX_SAFE_INTEGER
  return [...unlisted, ...children].sort((a, b) => place(a) - place(b))
}

function describeLock(lock) {
  if (!lock?.holding) return []
  const session = lock.holding === 1 && lock.holders[0].stat?.owner
  const holder = lock.holding === 1 && lock.holders[0].participant
  return ['Lock held by ', holder && stored(holder), holder && ', ', session ? el('a', { href: '#/sessions/' + session }, `session ${session}`) : plural(lock.holding, 'client'),
    lock.waiting ? `; ${number(lock.waiting)} waiting` : '']
}

function describeSearch({ matches, visited, stopped, unreadable }) {
  let found = `${plural(matches.length, 'match', 'matches')} in ${plural(visited, 'znode')}.`
  if (unreadable) found += ` You may not look below ${unreadable}.`
  return stopped ? `${found} The search stopped there; type more of the name, or begin further down.` : found
}

function row(path, child, shown, lock) {
  const to = child.path ?? join(path, child.name)
  const holds = child.place <= lock?.holding
  const about = holds ? el('span', { className: 'badge ok' }, 'holder') : el('span', { className: 'soft' }, describeChild(child, lock))
  const name = stored(child.participant ?? child.name)
  if (child.participant) name.title = child.name
  return el('li', {}, el('a', { href: link(to), ariaCurrent: to === shown ? 'page' : null }, name, about))
}

const toggle = (path, name) =>
  el('button', { type: 'button', className: 'toggle repeats', value: path, ariaLabel: `Children of ${name}`, ariaExpanded: unfolded.has(path) })

function describeChild({ stat, place, container, ttl_ms: ttl }, lock) {
  if (place && lock) return `waits (${number(place - lock.holding)})`
  if (!stat) return 'no access'
  const kind = stat.owner ? 'ephemeral' : container ? 'container' : ttl ? 'TTL' : ''
  return [kind, stat.children ? number(stat.children) : ''].filter(Boolean).join(', ')
}
