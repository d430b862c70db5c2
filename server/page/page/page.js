// The page is made of what the server answers; nothing here comes from elsewhere. Text of
// users gets into the page as text, never as HTML.
import { showCluster } from './cluster.js'
import { asks, el, stored, trouble } from './elements.js'
import { watchCluster } from './health.js'
import { stale } from './loading.js'
import { changedDrafts, forgetAll, leaveAddress } from './memory.js'
import { api, logIn, logOut, onRejection, setToken, user } from './server.js'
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
  leaveAddress()
  for (const open of document.querySelectorAll('dialog[open]')) open.close('')
  trouble('')
  stale('')
  button.textContent = user() ? `Log out ${user()}` : 'Log in'
  const [name, ...rest] = location.hash.replace(/^#\/?/, '').split('/')
  for (const link of document.querySelectorAll('nav a')) {
    link.ariaCurrent = link.hash.replace(/^#\/?/, '').split('/')[0] === name ? 'page' : null
  }
  let path = '/' + rest.join('/')
  try { path = decodeURIComponent(path) } catch { /* a path that was typed with a % */ }
  const showView = Object.hasOwn(views, name) ? views[name] : showCluster
  showView(view, path, visit.signal)
}

const button = document.getElementById('user')
const dialog = document.getElementById('login')
button.addEventListener('click', () => {
  if (!user()) return dialog.showModal()
  const drafts = changedDrafts()
  if (!drafts.length) return logOutAndForget()
  asks('logout', logOutAndForget).querySelector('pre').replaceChildren(...drafts.map(name => el('div', {}, stored(name))))
})

document.getElementById('again').addEventListener('click', event => {
  event.target.closest('dialog').close('')
  dialog.querySelector('form').user.value = user()
  dialog.showModal()
})

// The next person at this browser must find nothing that the user was allowed to see.
function logOutAndForget() {
  logOut()
  setToken('')
  forgetAll()
  for (const filled of document.querySelectorAll('#view, #create, dialog pre, #permit p')) filled.replaceChildren()
  show()
}

dialog.addEventListener('close', () => {
  const form = dialog.querySelector('form')
  if (dialog.returnValue === 'ok') {
    logIn(form.scheme.value, form.user.value, form.password.value)
    show()
    api('GET', 'stat', { path: '/' }).catch(() => {}) // not every view would notice a rejection
  }
  form.reset()
  dialog.returnValue = ''
})
onRejection(message => {
  show()
  trouble(message)
})

addEventListener('hashchange', () => { view.focus({ preventScroll: true }); show() })
watchCluster()
show()
