// Who uses the cluster most, as 'zabkeeper top' shows it, and who owns a session.
import { el, spelled, stored, table, trouble, unspelled } from './elements.js'
import { link, pause, poll } from './server.js'

const columns = ['requests', 'writes', 'bytes', 'watches', 'ephemerals', 'sessions', 'znodes', 'stored']

// The order outlasts the view, so that it holds for the next subtree.
let sortedBy = ''

const topLink = path => link(path).replace('#/tree', '#/top')

export function showTop(view, path, left) {
  const subtree = el('input', { value: spelled(path), spellcheck: false, ariaLabel: 'Subtree' })
  const sort = el('select', { ariaLabel: 'Sort by' }, el('option', { value: '' }, 'the leaders of each column'),
    ...columns.map(name => el('option', { value: name, selected: name === sortedBy }, `most ${name}`)))
  const hold = el('button', { type: 'button' }, 'Pause')
  const form = el('form', { className: 'path wraps' }, subtree, el('button', {}, 'Go'), sort, hold)
  const tables = el('div', { className: 'cards' }, el('p', { className: 'soft' }, 'Asking the servers…'))
  view.replaceChildren(form, tables)

  let round = null // ends when the user pauses, or sorts in another way
  function restart(paused) {
    round?.abort()
    round = paused ? null : new AbortController()
    hold.textContent = paused ? 'Continue' : 'Pause'
    if (round) refresh(tables, { path, sort: sortedBy }, AbortSignal.any([left, round.signal]))
  }
  form.addEventListener('submit', event => {
    event.preventDefault()
    location.hash = topLink('/' + unspelled(subtree.value).split('/').filter(Boolean).join('/'))
  })
  sort.addEventListener('change', () => { sortedBy = sort.value; restart(false) })
  hold.addEventListener('click', () => restart(round !== null))
  restart(false)
}

async function refresh(tables, query, ended) {
  while (!ended.aborted) {
    let wait = 2000
    try {
      const report = await poll('top', query)
      if (ended.aborted) return
      trouble('')
      const focused = tables.contains(document.activeElement) && document.activeElement.href
      tables.replaceChildren(...cards(report))
      if (focused) ([...tables.querySelectorAll('a')].find(a => a.href === focused) ?? document.getElementById('view')).focus({ preventScroll: true })
      wait = Math.max(wait, report.pause_ms)
    } catch (e) {
      if (ended.aborted) return
      trouble(e.status === 403 ? `${e.message}. Log in as the super user, with the scheme digest.` : e.message)
      tables.replaceChildren()
      if (e.status < 500) return // asking again would not help
    }
    await pause(wait)
  }
}

const number = n => (n ?? 0).toLocaleString(undefined, { maximumFractionDigits: n < 100 ? 1 : 0 })

function bytes(n) {
  const unit = n < 1024 ? 0 : Math.min(Math.floor(Math.log2(n) / 10), 4)
  return `${number(n / 1024 ** unit)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][unit]}`
}

const usage = u => [['Requests/s', number(u.requests_per_second)], ['Writes/s', number(u.writes_per_second)], ['Bytes/s', bytes(u.bytes_per_second)],
  ['Watches', number(u.watches)], ['Ephemerals', number(u.ephemerals)], ['Stored', bytes(u.stored_bytes)]]

const identities = list => el('div', {}, ...(list ?? []).map(id => el('div', {}, stored(id))))

function cards(report) {
  const card = (title, rows, cells) => el('section', { className: 'card' }, el('h2', {}, title),
    rows?.length ? table(rows.map(cells)) : el('p', { className: 'soft' }, 'None'))
  return [
    ...report.servers.filter(s => s.problem).map(s => el('p', { className: 'card old' },
      `Server ${s.number}: ${s.problem}. The traffic and watches of its clients are missing.`)),
    ...report.slowed?.length ? [card('Slowed', report.slowed, s => [['Address or identity', stored(s.target)],
      ['Requests/s', String(s.requests_per_second)], ['Time left', `${number(Math.ceil(s.left_ms / 1000))} s`], ['At servers', s.servers.join(', ')]])] : [],
    card('Sessions', report.clients, c => [['Session', stored(c.session)], ['Client', stored(c.address ?? 'unknown')],
      ['Server', String(c.server ?? '')], ...usage(c), ['Identities', identities(c.identities)]]),
    card('Addresses', report.addresses, a => [['Address', stored(a.address ?? 'unknown')], ['Sessions', number(a.sessions)], ...usage(a)]),
    card('Subtrees', report.subtrees, s => [['Subtree', el('a', { href: topLink(s.path) }, stored(s.path))], ['Znodes', number(s.znodes)], ...usage(s)]),
  ]
}

// ownerOf returns an element that will say which client has a session.
export function ownerOf(session) {
  const shown = el('div', {})
  poll('owner', { session }).then(o => {
    const where = o.connected ? `connected to server ${o.server}` : o.problem ? `last seen at server ${o.server}; ${o.problem}` : `not connected; last seen at server ${o.server}`
    shown.append(stored(o.address ?? 'an unknown address'), el('span', {}, ', ' + where), identities(o.identities))
  }, e => shown.append(el('span', { className: 'soft' }, e.status === 403 ? 'Only operators see the client.' : e.message)))
  return shown
}
