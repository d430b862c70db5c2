// The list of a znode's children, with the holders of a lock, and the search below it.
import { el, renew, stored } from './elements.js'
import { stale } from './loading.js'
import { remembered, untilLogout } from './memory.js'
import { number, plural, time } from './numbers.js'
import { join, parent } from './paths.js'
import { api, changes, link, passwordHint, poll } from './server.js'

// unfolded has the paths whose children are shown below them, the oldest first. It outlasts a change of the view.
const unfolded = untilLogout(new Set())
const unfoldedMax = 30 // each costs a request at every update

// The state of a list outlasts the view, too.
const stateOf = remembered(() => ({ text: '', pages: 1, isSearch: false, top: 0 }))

const hides = ({ text, isSearch }, name) => isSearch ? !name.toLowerCase().includes(text.toLowerCase()) : !name.startsWith(text)

// showChildren returns a function that fills a card with the children of path, and brings them up to date.
// A node may have a million children: they come in pages, and by the beginning of their names.
export function showChildren(card, path, shown, left) {
  const state = stateOf(path)
  const shownName = shown.slice(shown.lastIndexOf('/') + 1)
  if (path !== shown && hides(state, shownName)) Object.assign(state, { text: '', isSearch: false, top: 0 })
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
  let search = null // too costly to repeat at every update, so its result says how old it is

  function show(sentence, items, hasMore) {
    const focused = rows.contains(document.activeElement) && document.activeElement.href
    chooseTabStop(items, rows.querySelector('a[tabindex="0"]')?.href)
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
      show([e.status === 403 ? 'You may not list these znodes.' + passwordHint() : 'This parent does not exist.'], [], false)
    }
  }
  async function loadChildren(mine) {
    const prefix = state.text
    const list = await pagesOf(prefix, state.pages)
    list.children.unshift(...await shownIfUnlisted(list, prefix))
    const items = await rowsOf(path, list)
    if (mine !== latest) return
    if (path === shown) title.textContent = describeCount(list)
    if (!items.length && prefix) items.push(el('li', { className: 'soft' }, 'No child begins with this. Search looks further.'))
    show(list.note ? [list.note] : describeLock(list.lock), items, list.more)
  }
  // The znode that the view shows may belong to a later page.
  async function shownIfUnlisted(list, prefix) {
    const isShown = child => child.name === shownName
    if (path === shown || !list.more || !shownName.startsWith(prefix) || list.children.some(isShown)) return []
    return (await poll('children', { path, prefix: shownName })).children.filter(isShown)
  }
  async function loadMatches(mine) {
    if (search?.changes !== changes) search = { changes, at: Date.now(), found: api('GET', 'search', { path, name: state.text }) }
    const own = search
    const found = await own.found.catch(e => {
      if (search === own) search = null
      throw e
    })
    const age = el('span', { className: 'soft' }, ` As of ${time(own.at)}. Press Search again to update this.`)
    if (mine === latest) show([describeSearch(found), age], found.matches.map(match => row(path, match, shown)), false)
  }
  const rowsOf = (dir, list) => Promise.all(list.children.map(async child => {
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
      const all = list.more ? el('li', {}, el('a', { href: link(dir) }, `All ${describeCount(list)}`)) : null
      return el('ul', {}, ...await rowsOf(dir, list), all)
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
    const isOnButton = document.activeElement.matches('.toggle')
    load().then(() => isOnButton && [...rows.querySelectorAll('.toggle')].find(button => button.value === dir)?.focus({ preventScroll: true }), failed)
  })
  rows.addEventListener('focusin', event => chooseTabStop([rows], event.target.closest('li').querySelector('a')?.href))
  find.addEventListener('input', () => {
    Object.assign(state, { text: find.value, pages: 1, isSearch: false })
    load().catch(failed)
  })
  form.addEventListener('submit', event => {
    event.preventDefault()
    Object.assign(state, { text: find.value, isSearch: true })
    search = null
    load().catch(failed)
  })
  left.addEventListener('abort', () => {
    if (rows.isConnected) state.top = card.scrollTop
  })
  return load
}

// chooseTabStop lets Tab stop at only one row, so that it gets past a long list. The arrows reach the others.
function chooseTabStop(items, href) {
  const links = items.flatMap(item => [...item.querySelectorAll('a')])
  const stop = links.find(a => a.href === href) ?? links.find(a => a.ariaCurrent) ?? links[0]
  for (const a of links) {
    for (const control of [a, a.previousSibling].filter(Boolean)) control.tabIndex = a === stop ? 0 : -1
  }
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
      const query = { path, prefix, after: list.children.at(-1)?.name ?? '', skip: list.children.length }
      let page = await poll('children', query)
      if (page.children.some(isNew)) page = await poll('children', { ...query, kinds: '' })
      list.children.push(...page.children.map(child => ({ ...kinds.get(key(child)), ...child })))
      Object.assign(list, { more: page.more, count: page.count, lock: list.lock ?? page.lock, note: page.note })
    }
    kinds = new Map(list.children.map(child => [key(child), { container: child.container, ttl_ms: child.ttl_ms }]))
    return list
  }
}

function describeCount({ count, lock }) {
  if (!lock) return plural(count, 'child', 'children')
  return plural(lock.holding + lock.waiting, 'participant') + (lock.others ? `, ${plural(lock.others, 'other child', 'other children')}` : '')
}

// Most libraries give an election's znodes the same names as a lock's.
function describeLock(lock) {
  if (!lock?.holding) return []
  const session = lock.holding === 1 && lock.holders[0].stat?.owner
  const holder = lock.holding === 1 && lock.holders[0].participant
  return ['Lock or election, held by ', holder && stored(holder), holder && ', ', session ? el('a', { href: '#/sessions/' + session }, `session ${session}`) : plural(lock.holding, 'client'),
    lock.waiting ? `; ${number(lock.waiting)} waiting` : '']
}

function describeSearch({ matches, visited, stopped, unreadable }) {
  let found = `${plural(matches.length, 'match', 'matches')} in ${plural(visited, 'znode')}.`
  if (!matches.length) found += ' The search looks only at the names of znodes, not at paths or participants.'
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

function describeChild({ stat, place, container, ttl_ms: ttl, of_holder: ofHolder }, lock) {
  if (ofHolder) return 'read lock of the holder’s session'
  if (place && lock) return `waits (${number(place - lock.holding)})`
  if (!stat) return 'no access'
  const kind = stat.owner ? 'ephemeral' : container ? 'container' : ttl ? 'TTL' : ''
  return [kind, stat.children ? number(stat.children) : ''].filter(Boolean).join(', ')
}
