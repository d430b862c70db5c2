// The clients that are connected to this server, and what each has in the tree. A link to one session also finds it at another server.
import { el, stored, table, trouble } from './elements.js'
import { time } from './numbers.js'
import { command, hex, link } from './server.js'
import { ownerOf } from './top.js'

const rowsMax = 500

// The server lists all that it has: beyond so many that is too much for a page.
const listMax = 20000

// listing asks for paths by session. A server with access rules shows them only to the super user; for others, the result is null.
async function listing(name, field) {
  try {
    return (await command(name))[field]
  } catch (e) {
    if (e.status === 401 || e.status === 403) return null
    throw e
  }
}

export async function showSessions(view, path, left) {
  const only = path.slice(1)
  let connections, paths, watches
  try {
    const counts = await command('monitor')
    const most = Math.max(counts.num_alive_connections, counts.global_sessions, counts.watch_count)
    if (left.aborted) return
    if (most > listMax) {
      view.replaceChildren(only ? sessionCard(only) : '', el('section', { className: 'card' }, el('h2', {}, `${counts.num_alive_connections.toLocaleString()} clients at this server`),
        el('p', { className: 'soft' }, 'They are too many to be listed here. The admin commands connections, dump and watches have them.')))
      return
    }
    const all = await Promise.all([command('connections'),
      listing('dump', 'session_id_to_ephemeral_paths'), listing('watches', 'session_id_to_watched_paths')])
    connections = [...all[0].connections, ...all[0].secure_connections].filter(c => c.session_id != 0)
    paths = all[1]
    watches = all[2]
  } catch (e) {
    if (left.aborted) return
    trouble(e.message)
    return view.replaceChildren()
  }
  if (left.aborted) return
  if (only && !connections.some(c => hex(c.session_id) === only)) {
    if (!paths) return view.replaceChildren(sessionCard(only))
    const [, ephemerals = []] = Object.entries(paths).find(([id]) => hex(id) === only) ?? []
    return view.replaceChildren(sessionCard(only, ephemerals))
  }
  const find = el('input', { placeholder: 'Address or session', ariaLabel: 'Address or session', value: only, spellcheck: false })
  const rows = el('div', {})
  const render = () => {
    const found = connections.filter(c => c.remote_socket_address.includes(find.value) || hex(c.session_id).includes(find.value))
    rows.replaceChildren(found.length ? table(found.slice(0, rowsMax).map(c => [
      ['Session', el('span', { className: 'mono whole' }, hex(c.session_id))],
      ['Client', el('span', { className: 'mono whole' }, c.remote_socket_address)],
      ['Since', time(c.established)],
      ['Timeout', c.session_timeout / 1000 + ' s', 'number'],
      ['Requests', Number(c.packets_received).toLocaleString(), 'number'],
      ...paths ? [['Ephemeral znodes', nodes(paths[c.session_id])]] : [],
      ...watches ? [['Watches', nodes(watches[c.session_id])]] : [],
    ])) : el('p', { className: 'soft' }, 'None'))
    if (found.length > rowsMax) rows.append(el('p', { className: 'soft' }, `and ${found.length - rowsMax} more`))
    if (!paths) rows.append(el('p', { className: 'soft' }, 'You may not see their ephemeral znodes and watches.'))
  }
  find.addEventListener('input', render)
  view.replaceChildren(el('section', { className: 'card' },
    el('div', { className: 'bar' }, el('h2', {}, `Sessions at this server: ${connections.length.toLocaleString()}`), el('div', {}, find)), rows))
  render()
}

// sessionCard describes one session, at whichever server its client is.
function sessionCard(session, ephemerals) {
  const facts = [['Client', ownerOf(session)]]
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
