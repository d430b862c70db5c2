// The page is made of what the server answers; nothing here comes from elsewhere. Text of
// users gets into the page as text, never as HTML.
import { el, table, trouble } from './elements.js'
import { settings, logIn, logOut, pause, poll, user } from './server.js'
import { showTop } from './top.js'
import { showTree } from './tree.js'
import { showSessions } from './sessions.js'

const view = document.getElementById('view')

// A view gets its element, its path, and a signal that says when the user has left it.
const views = { '': showCluster, tree: showTree, top: showTop, sessions: showSessions }
let visit = null

function show() {
  visit?.abort()
  visit = new AbortController()
  trouble('')
  const [name, ...rest] = location.hash.replace(/^#\/?/, '').split('/')
  for (const link of document.querySelectorAll('nav a')) {
    link.ariaCurrent = link.hash.replace(/^#\/?/, '').split('/')[0] === name ? 'page' : null
  }
  let path = '/' + rest.join('/')
  try { path = decodeURIComponent(path) } catch { /* a path that was typed with a % */ }
  const showView = Object.hasOwn(views, name) ? views[name] : showCluster
  showView(view, path, visit.signal)
}

// showCluster shows the state of the servers once a second.
async function showCluster(view, _, left) {
  view.replaceChildren(el('p', { className: 'soft' }, 'Asking the servers…'))
  while (!left.aborted) {
    try {
      const { servers } = await poll('cluster')
      if (left.aborted) return
      trouble('')
      view.replaceChildren(...cluster(servers))
    } catch (e) {
      if (left.aborted) return
      trouble(e.unreachable ? 'This server does not answer. Trying again…' : e.message)
      view.replaceChildren() // an old "may stop" would be no answer
    }
    await pause(1000)
  }
}

const zxid = s => BigInt(s.zxid || '0x0')

function cluster(servers) {
  const leads = servers.filter(s => s.mode === 'leader' || s.mode === 'standalone').sort((a, b) => b.epoch - a.epoch)[0]
  const down = servers.filter(s => s.mode === 'down')
  const title = !leads ? 'No server leads: nothing can be written'
    : servers.length === 1 ? 'One server, on its own' : `Server ${leads.number} leads`
  const notes = []
  if (leads?.why) notes.push(`Why: ${leads.why}.`)
  if (servers.length > 1 && leads) notes.push(leads.margin?.summary ?? 'This leader does not tell which servers may stop.')
  const verdict = s => leads?.margin?.servers.find(v => v.number === s.number)
  if (down.length) notes.push(`Down: ${down.map(s => 'server ' + s.number).join(', ')}.`)
  const rows = servers.map(s => [
    ['Server', s.number + (s.self ? ' (this one)' : '')],
    ['Address', el('span', { className: 'mono' }, s.address)],
    ['Role', el('span', { className: 'mode ' + s.mode }, s.mode)],
    ['Epoch', s.epoch ? String(s.epoch) : ''],
    ['Last transaction', s.zxid ? el('span', { className: 'mono' }, s.zxid) : ''],
    ['Behind', behind(s, leads)],
    ['May stop', verdict(s) ? (verdict(s).may_stop ? 'yes' : 'no') : leads ? 'unknown' : ''],
    ['Problem', s.trouble || !s.serving && s.why || verdict(s)?.doubt || s.warning || ''],
  ])
  return [el('section', { className: 'card' }, el('h1', {}, title), el('p', { className: 'soft' }, notes.join(' '))),
    el('section', { className: 'card' }, table(rows))]
}

// Records of the same epoch can be counted.
function behind(s, leads) {
  if (!leads || s === leads || s.mode === 'down') return ''
  const missing = zxid(leads) - zxid(s)
  if (zxid(leads) >> 32n !== zxid(s) >> 32n) return 'an epoch or more'
  return missing <= 0n ? 'in step' : String(missing)
}

const button = document.getElementById('user')
const dialog = document.getElementById('login')
button.addEventListener('click', () => {
  if (!user()) return dialog.showModal()
  logOut()
  button.textContent = 'Log in'
  show()
})
dialog.addEventListener('close', () => {
  const form = dialog.querySelector('form')
  if (dialog.returnValue === 'ok') {
    logIn(form.scheme.value, form.user.value, form.password.value)
    button.textContent = `Log out ${user()}`
    show()
  }
  form.reset()
  dialog.returnValue = ''
})

addEventListener('hashchange', () => { view.focus({ preventScroll: true }); show() })
try { await settings() } catch { /* the view says it */ }
show()
