// Who uses the cluster most, as 'zabkeeper top' shows it, and who owns a session.
import { crumbs, el, reload, renew, spelled, stored, table, trouble, unspelled } from './elements.js'
import { keepLoading, pause, stale } from './loading.js'
import { bytes, number, time } from './numbers.js'
import { hasToken, link, passwordHint, poll, setToken, user } from './server.js'

// columns has the names by which the server sorts, by heading.
const columns = { 'Requests/s': 'requests', 'Writes/s': 'writes', 'Bytes/s': 'bytes', Watches: 'watches', Ephemerals: 'ephemerals',
  Sessions: 'sessions', Znodes: 'znodes', Stored: 'stored' }

// The order outlasts the view, so that it holds for the next subtree.
let sortedBy = ''

const topLink = path => link(path).replace('#/tree', '#/top')

export function showTop(view, path, left) {
  const subtree = el('input', { value: spelled(path), spellcheck: false, ariaLabel: 'Subtree' })
  const sort = el('select', { ariaLabel: 'Sort by' }, el('option', { value: '' }, 'the leaders of each column'),
    ...Object.values(columns).map(name => el('option', { value: name, selected: name === sortedBy }, `most ${name}`)))
  const hold = el('button', { type: 'button' }, 'Pause')
  const form = el('form', { className: 'path wraps' }, subtree, el('button', {}, 'Go'), sort, hold)
  const tables = el('div', { className: 'cards top' }, el('p', { className: 'soft' }, 'Asking the servers…'))
  const age = el('p', { className: 'soft age', role: 'status' })
  view.replaceChildren(el('div', { className: 'place' }, crumbs(path, topLink), form), age, tables)
  let shownAt
  const markAsOld = reason => { age.textContent = shownAt ? `${reason} These figures are from ${time(shownAt)}.` : reason }

  let round = null // ends when the user pauses, or sorts in another way
  function restart(paused) {
    round?.abort()
    round = paused ? null : new AbortController()
    hold.textContent = paused ? 'Continue' : 'Pause'
    if (!round) return markAsOld('Paused.')
    const ended = AbortSignal.any([left, round.signal])
    keepLoading(() => load(ended), ended)
  }
  async function load(ended) {
    try {
      const report = await poll('top', { path, sort: sortedBy })
      if (ended.aborted) return
      if (hasSelection(tables)) return markAsOld('Paused while text is selected.') // the rows change places
      showReport(tables, report, path)
      shownAt = Date.now()
      age.textContent = ''
      return Math.max(2000, report.pause_ms ?? 0)
    } catch (e) {
      if (ended.aborted) return
      tables.replaceChildren()
      if (e.status !== 403 || !e.message.startsWith('only operators')) throw e
      round.abort()
      stale('')
      askForToken(view)
    }
  }
  function sortBy(name) {
    getSelection().empty()
    sortedBy = name
    sort.value = name
    restart(false)
  }
  form.addEventListener('submit', event => {
    event.preventDefault()
    location.hash = topLink('/' + unspelled(subtree.value).split('/').filter(Boolean).join('/'))
  })
  sort.addEventListener('change', () => sortBy(sort.value))
  tables.addEventListener('click', ({ target }) => {
    if (target.matches('th button')) sortBy(target.value === sortedBy ? '' : target.value)
  })
  hold.addEventListener('click', () => restart(round !== null))
  restart(false)
}

const hasSelection = element => !getSelection().isCollapsed && getSelection().containsNode(element, true)

function showReport(tables, report, path) {
  const focused = tables.contains(document.activeElement) && document.activeElement.href
  renew(tables, cards(report, path))
  if (focused) ([...tables.querySelectorAll('a')].find(a => a.href === focused) ?? document.getElementById('view')).focus({ preventScroll: true })
}

// askForToken replaces the view. A browser cannot prove who runs it, but the command can.
function askForToken(view) {
  if (hasToken()) trouble('This server does not accept the token. An hour, a restart or the removal of an administrator ends it. Create another one.')
  setToken('')
  const field = el('input', { ariaLabel: 'Token', placeholder: 'Token', required: true, pattern: ' *[A-Z2-7]+ *', autocomplete: 'off', spellcheck: false })
  const form = el('form', { className: 'card locked' }, el('h1', {}, 'Top needs admin rights'),
    user() ? el('p', { className: 'caution' }, `The login ${user()} has no admin rights.${passwordHint()}`) : null,
    el('p', {}, "It shows every client's address, identity and paths. Run this on any server's machine, as root or as the server's user:"),
    el('pre', {}, 'zabkeeper top --page-token'),
    el('div', { className: 'path' }, field, el('button', { className: 'main' }, 'Open Top')),
    el('p', { className: 'soft' }, 'The token is valid for an hour, and changes nothing. If the servers have a super_digest, you can log in as the super user instead.'))
  form.addEventListener('submit', event => {
    event.preventDefault()
    setToken(field.value.trim())
    reload()
  })
  view.replaceChildren(form)
}

// Zeros fade, so that the eye finds the other numbers.
const numberCell = ([name, text]) => [name, text, /^(≈ )?0( B)?$/.test(text) ? 'number zero' : 'number']

const traffic = u => [['Requests/s', number(u.requests_per_second)], ['Writes/s', number(u.writes_per_second)], ['Bytes/s', bytes(u.bytes_per_second)]].map(numberCell)

// holdings marks the counts that come from samples. Even a 0 may then be wrong.
const holdings = (u, estimated = []) => ['Watches', 'Ephemerals'].map(name =>
  numberCell([name, (estimated.includes(columns[name]) ? '≈ ' : '') + number(u[columns[name]])]))

const usage = (u, estimated) => [...traffic(u), ...holdings(u, estimated), numberCell(['Stored', bytes(u.stored_bytes)])]

// The list above the tables sorts, too, so the keyboard passes these buttons by.
function heading(name) {
  if (!columns[name]) return name
  const sorted = columns[name] === sortedBy
  return el('button', { type: 'button', tabIndex: -1, value: columns[name], className: sorted ? 'sorted' : '' }, sorted ? '▼ ' + name : name)
}

const session = c => el('span', {}, el('a', { href: '#/sessions/' + c.session }, stored(c.session)),
  c.sessions ? null : el('span', { className: 'badge', title: 'It has ended, or left its server' }, 'left'))

export const identities = list => el('div', { className: 'soft' }, ...(list ?? []).map(id => el('div', {}, stored(id))))

function cards(report, path) {
  // How much a client has stored is only known for the whole tree.
  const ofClient = c => path === '/' ? usage(c) : [...traffic(c), ...holdings(c, report.estimated)]
  const isMissing = !report.subtrees[0].znodes && !report.servers.some(s => s.problem)
  const card = (title, rows, cells) => el('section', { className: 'card' }, el('h2', {}, title),
    rows?.length ? table(rows.map(cells), heading) : el('p', { className: 'soft' }, sortedBy ? `None with ${sortedBy} above 0` : 'None'))
  return [
    ...isMissing ? [el('p', { className: 'caution' }, stored(path), ' does not exist.')] : [],
    ...report.servers.filter(s => s.problem).map(s => el('p', { className: 'card old' },
      `Server ${s.number}: ${s.problem}. The traffic and watches of its clients are missing.`)),
    ...report.slowed?.length ? [card('Slowed', report.slowed, s => [['Address or identity', stored(s.target)],
      ['Limit', `${s.requests_per_second} requests/s`], ['Time left', `${number(Math.ceil(s.left_ms / 1000))} s`], ['At servers', s.servers.join(', ')]])] : [],
    card('Sessions', report.clients, c => [['Session', session(c)], ['Client', el('div', {}, stored(c.address ?? 'unknown'), identities(c.identities))],
      ['Server', String(c.server ?? ''), 'number'], ...ofClient(c)]),
    card('Addresses', report.addresses, a => [['Address', stored(a.address ?? 'unknown')], ['Sessions', number(a.sessions), 'number'], ...ofClient(a)]),
    card('Subtrees', report.subtrees, s => [['Subtree', el('a', { href: topLink(s.path) }, stored(s.path))], ['Znodes', number(s.znodes), 'number'],
      ...usage(s, s.path === '/' ? [] : report.estimated)]),
    el('p', { className: 'soft note' }, `Rates${report.estimated ? ', and counts with ≈,' : ''} are estimated from samples. ` +
      'Requests without a path, such as the end of a session, and the replies to writes count in no subtree.'),
  ]
}

export const needsAdminRights = () => el('a', { href: '#/top/' }, 'Seeing the client needs admin rights.')

export function describeOwner(o) {
  const where = o.connected ? `connected to server ${o.server}` : o.problem ? `last seen at server ${o.server}; ${o.problem}` : `not connected; last seen at server ${o.server}`
  return [stored(o.address ?? 'an unknown address'), el('span', {}, ', ' + where), identities(o.identities)]
}

// ownerOf returns an element that says which client has a session, and stays current as long as it is on the page.
export function ownerOf(session) {
  const shown = el('div', {})
  const failed = e => [e.status === 403 ? needsAdminRights() : el('span', { className: 'soft' }, e.message)]
  async function follow() {
    do {
      if (!document.hidden || !shown.firstChild) renew(shown, await poll('owner', { session }).then(describeOwner, failed))
      await pause(2000)
    } while (shown.isConnected)
  }
  follow()
  return shown
}
