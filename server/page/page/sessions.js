// The clients of this server, and what one session has in the tree. The server leaves out what the user may not see.
import { el, renew, stored, table } from './elements.js'
import { keepLoading, stale } from './loading.js'
import { remembered } from './memory.js'
import { number, plural, time } from './numbers.js'
import { link, poll } from './server.js'
import { describeOwner, identities, needsAdminRights } from './top.js'

// A query has the text to find, and how many rows of each list to skip.
const queryOf = remembered(() => ({ find: '', sessions: 0, ephemerals: 0, watches: 0 }))

export function showSessions(view, path, left) {
  const id = path.slice(1)
  const query = queryOf(path)
  const title = el('h2', {})
  const find = el('input', { placeholder: 'Address or session', ariaLabel: 'Address or session', value: query.find, spellcheck: false })
  const content = el('div', {})
  const card = el('section', { className: 'card' }, el('div', { className: 'bar' }, title, id ? null : el('div', {}, find)), content)
  let skipped = {} // the rows before the pages that are shown, by list
  let latest = 0 // only the answer to the latest request is shown

  async function load() {
    const mine = ++latest
    const began = Date.now()
    const answer = await (id ? poll('session', { id, ...query }).catch(ifMissing) : poll('sessions', query))
    if (mine !== latest || left.aborted) return
    skipped = { sessions: answer.sessions?.skipped, ephemerals: answer.ephemerals?.skipped, watches: answer.watches?.skipped }
    const heading = id ? `Session ${answer.id ?? id}` : `Sessions at this server: ${number(answer.here)}`
    renew(title, [el('span', {}, heading)])
    renew(content, answer.missing ? [el('p', {}, answer.missing)] : id ? describeSession(answer) : describeSessions(answer, query.find))
    if (!card.isConnected) view.replaceChildren(card)
    if (answer.owner?.problem) return // the time was spent waiting for another server
    return Math.max(2000, 5 * (Date.now() - began)) // a million watches take the server a while
  }
  function change(values) {
    Object.assign(query, values)
    load().catch(e => { if (!left.aborted) stale(e.message) })
  }
  find.addEventListener('input', () => change({ find: find.value, sessions: 0 }))
  content.addEventListener('click', ({ target }) => { // not on the buttons, which an update may replace
    if (target.matches('.pager button')) change({ [target.name]: Math.max(skipped[target.name] + Number(target.value), 0) })
  })
  view.replaceChildren(el('p', { className: 'soft waiting' }, 'Waiting for the server…'))
  keepLoading(load, left)
}

const ifMissing = e => e.status === 404 || e.status === 400 ? { missing: e.message } : Promise.reject(e)

// pager leads to the other pages of a list. Its buttons are the same on every page, so that they keep the focus.
function pager(name, { items, skipped, count, page_length: length }) {
  if (count <= length) return el('div', {})
  const button = (value, text) => el('button', { type: 'button', className: 'repeats', name, value, ariaLabel: `${text} ${name}` }, text)
  return el('div', { className: 'bar pager' }, button(-length, 'Previous'), button(length, 'Next'),
    el('span', { className: 'soft' }, `${number(skipped + 1)} to ${number(skipped + items.length)} of ${number(count)}`))
}

const sessionLink = (session, ...text) => el('a', { href: '#/sessions/' + session.id }, ...text)

const ownMark = session => session.own ? el('span', { className: 'badge' }, 'this page') : null

function describeSessions({ sessions, admin }, text) {
  const rows = sessions.items.map(s => [
    ['Session', el('div', {}, sessionLink(s, el('span', { className: 'mono whole' }, s.id)), ownMark(s))],
    ['Client', el('div', {}, el('span', { className: 'mono whole' }, s.address ?? ''), s.connected ? null : el('div', {}, `at server ${s.server}`),
      identities(s.identities))],
    ['Connected since', s.connected ? time(s.since) : ''],
    ['Timeout', s.timeout_ms / 1000 + ' s', 'number'],
    ['Requests since', s.connected ? number(s.requests) : '', 'number'],
    ['Ephemeral znodes', firstPaths(s, s.ephemerals), 'paths'],
    ['Watches', s.connected ? firstPaths(s, s.watches) : el('span', { className: 'soft' }, 'not known here'), 'paths'],
  ])
  const scope = admin ? 'The search also finds the clients of the other servers.'
    : 'The search finds a session at another server by its whole ID. Identities and the clients of other servers need admin rights.'
  return [pager('sessions', sessions), rows.length ? table(rows) : el('p', { className: 'soft' }, text ? 'No session matches.' : 'None'),
    el('p', { className: 'soft note' }, scope)]
}

const pathRow = ({ path, kind }) => el('div', {}, el('a', { href: link(path) }, stored(path)), kind ? el('span', { className: 'soft' }, ' ' + kind) : null)

function firstPaths(session, { items, total }) {
  if (!total) return ''
  return el('div', {}, ...items.map(pathRow), total > items.length ? el('div', {}, sessionLink(session, `${number(total)} in all`)) : null)
}

function allPaths(name, list) {
  const hidden = list.total - list.count
  return el('div', {}, pager(name, list), el('div', {}, ...list.items.map(pathRow)), list.total ? null : 'None',
    hidden > 0 ? el('p', { className: 'soft' }, `${plural(hidden, 'path')} that you may not see`) : null)
}

// describeSession describes one session, at whichever server its client is.
function describeSession(s) {
  const client = s.owner ? describeOwner(s.owner) : s.connected ? [stored(s.address), `, connected to server ${s.server}`] : [needsAdminRights()]
  const server = s.owner?.server ?? s.server
  const facts = [
    ['Client', el('div', {}, ...client, ownMark(s))],
    ['Timeout', s.timeout_ms / 1000 + ' s'],
    ['Ephemeral znodes', allPaths('ephemerals', s.ephemerals)],
    ['Watches', s.connected ? allPaths('watches', s.watches)
      : server === s.this_server ? 'None, because its client is not connected.'
        : `Only a client’s own server knows its watches. Open this session on the page of server ${server}.`],
  ]
  return [el('dl', { className: 'session' }, ...facts.flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)]))]
}
