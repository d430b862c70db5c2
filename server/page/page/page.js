// The page is made of what the server answers; nothing here comes from elsewhere. Text of
// users gets into the page as text, never as HTML.
import { el, table, trouble } from './elements.js'
import { api, settings, logIn, logOut, user } from './server.js'
import { showTree } from './tree.js'
import { showSessions } from './sessions.js'

const view = document.getElementById('view')

// Each view returns what is to be called when it is left.
const views = { '': showCluster, tree: showTree, sessions: showSessions }
let leave = null

async function show() {
  leave?.()
  leave = null
  trouble('')
  const [name, ...rest] = location.hash.replace(/^#\/?/, '').split('/')
  for (const link of document.querySelectorAll('nav a')) {
    link.toggleAttribute('aria-current', link.hash.replace(/^#\/?/, '').split('/')[0] === name)
  }
  let path = '/' + rest.join('/')
  try { path = decodeURIComponent(path) } catch { /* a path that was typed with a % */ }
  leave = await (views[name] ?? showCluster)(view, path)
}

// How servers do, once a second. A server that is not asked any more is no trouble.
function showCluster(view) {
  let timer
  let over = false
  async function look() {
    try {
      const { servers } = await api('GET', 'cluster')
      trouble('')
      if (!over) view.replaceChildren(...cluster(servers))
    } catch (e) {
      if (!over) trouble(e.unreachable ? 'This server does not answer. Trying again…' : e.message)
    }
    if (!over) timer = setTimeout(look, 1000)
  }
  view.replaceChildren(el('p', { className: 'soft' }, 'Asking the servers…'))
  look()
  return () => { over = true; clearTimeout(timer) }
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
    ['May stop', verdict(s) ? el('span', { title: verdict(s).why }, verdict(s).may_stop ? 'yes' : 'no') : leads ? 'unknown' : ''],
    ['Problem', s.trouble || !s.serving && s.why || verdict(s)?.doubt || ''],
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
