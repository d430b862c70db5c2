// The clients that are connected to this server, and what each has in the tree. A link to one session also finds it at another server.
import { el, renew, stored, table } from './elements.js'
import { keepLoading } from './loading.js'
import { remembered } from './memory.js'
import { time } from './numbers.js'
import { command, hex, link } from './server.js'
import { ownerOf } from './top.js'

const rowsMax = 500

// The server lists all that it has: beyond so many that is too much for a page.
const listMax = 20000

// The lists can be long, so this view asks less often than the others.
const refreshMs = 4000

const searchOf = remembered(() => ({}))

export function showSessions(view, path, left) {
  const only = path.slice(1)
  const search = searchOf(path)
  const title = el('h2', {})
  const find = el('input', { placeholder: 'Address or session', ariaLabel: 'Address or session', value: search.text ?? only, spellcheck: false })
  const rows = el('div', {})
  const card = el('section', { className: 'card' }, el('div', { className: 'bar' }, title, el('div', {}, find)), rows)
  const refused = new Set()
  let sessions
  let owner // asking for it involves all servers, so it is asked once

  // listing asks for paths by session. A server with access rules shows them only to the super user; for others, the result is null.
  async function listing(name, field) {
    try {
      return refused.has(name) ? null : (await command(name))[field]
    } catch (e) {
      if (e.status !== 401 && e.status !== 403) throw e
      refused.add(name)
      return null
    }
  }
  async function read() {
    const counts = await command('monitor')
    if (Math.max(counts.num_alive_connections, counts.global_sessions, counts.watch_count) > listMax) return { count: counts.num_alive_connections }
    const [all, paths, watches] = await Promise.all([command('connections'),
      listing('dump', 'session_id_to_ephemeral_paths'), listing('watches', 'session_id_to_watched_paths')])
    return { connections: [...all.connections, ...all.secure_connections].filter(c => c.session_id != 0), paths, watches }
  }
  function show() {
    const { count, connections, paths } = sessions
    if (connections && (!only || connections.some(c => hex(c.session_id) === only))) {
      title.textContent = `Sessions at this server: ${connections.length.toLocaleString()}`
      renew(rows, describeSessions(sessions, find.value))
      if (!card.isConnected) view.replaceChildren(card)
      return
    }
    const ephemerals = paths && (Object.entries(paths).find(([id]) => hex(id) === only)?.[1] ?? [])
    card.remove()
    renew(view, [only && sessionCard(only, owner ??= ownerOf(only), ephemerals), !connections && tooMany(count)].filter(Boolean))
  }
  find.addEventListener('input', () => {
    search.text = find.value
    show()
  })
  view.replaceChildren(el('p', { className: 'soft waiting' }, 'Waiting for the server…'))
  keepLoading(async () => {
    sessions = await read()
    if (!left.aborted) show()
    return refreshMs
  }, left)
}

const tooMany = count => el('section', { className: 'card' }, el('h2', {}, `${count.toLocaleString()} clients at this server`),
  el('p', { className: 'soft' }, 'They are too many to be listed here. The admin commands connections, dump and watches have them.'))

function describeSessions({ connections, paths, watches }, text) {
  const found = connections.filter(c => c.remote_socket_address.includes(text) || hex(c.session_id).includes(text))
  const parts = [found.length ? table(found.slice(0, rowsMax).map(c => [
    ['Session', el('span', { className: 'mono whole' }, hex(c.session_id))],
    ['Client', el('span', { className: 'mono whole' }, c.remote_socket_address)],
    ['Since', time(c.established)],
    ['Timeout', c.session_timeout / 1000 + ' s', 'number'],
    ['Requests', Number(c.packets_received).toLocaleString(), 'number'],
    ...paths ? [['Ephemeral znodes', nodes(paths[c.session_id])]] : [],
    ...watches ? [['Watches', nodes(watches[c.session_id])]] : [],
  ])) : el('p', { className: 'soft' }, 'None')]
  if (found.length > rowsMax) parts.push(el('p', { className: 'soft' }, `and ${found.length - rowsMax} more`))
  if (!paths) parts.push(el('p', { className: 'soft' }, 'You may not see their ephemeral znodes and watches.'))
  return parts
}

// sessionCard describes one session, at whichever server its client is.
function sessionCard(session, owner, ephemerals) {
  const facts = [['Client', owner]]
  if (ephemerals) facts.push(['Ephemeral znodes', nodes(ephemerals, rowsMax) || 'None'])
  return el('section', { className: 'card' }, el('h2', {}, 'Session ', stored(session)),
    el('dl', {}, ...facts.flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)])))
}

// nodes are links to the first few.
function nodes(list = [], most = 3) {
  const few = list.slice(0, most).map(path => el('div', {}, el('a', { href: link(path) }, stored(path))))
  if (list.length > few.length) few.push(el('div', { className: 'soft' }, `and ${(list.length - few.length).toLocaleString()} more`))
  return list.length ? el('div', {}, ...few) : ''
}
