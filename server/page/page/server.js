// What this page asks its server, and as whom.
// The password stays in this page, and is gone when it is closed or loaded again.
let login = null

// changes counts the writes and logins, after which a remembered answer is out of date.
export let changes = 0

export function noteChange() { changes++ }

export function logIn(scheme, name, password) {
  const bytes = new TextEncoder().encode(`${name}:${password}`)
  login = { name, scheme, header: `${scheme} ${btoa(String.fromCharCode(...bytes))}` }
  noteChange()
}

let loggedIn = new AbortController()

// atLogOut returns a signal that comes when the user logs out.
export const atLogOut = () => loggedIn.signal

export function logOut() {
  login = null
  loggedIn.abort()
  loggedIn = new AbortController()
  noteChange()
}

let rejected = () => {}

// onRejection sets the function that is called after a login was rejected and forgotten.
export function onRejection(listener) { rejected = listener }

export function user() { return login?.name }

// passwordHint follows a refusal. To the servers, a wrong digest password is only another user, so they cannot reject it.
export const passwordHint = () => login?.scheme === 'digest' ? ` The password of ${login.name} may be wrong: a digest login accepts any password.` : ''

// A token only reads, and expires. So it may outlast a reload, though not its tab.
let token = ''
try { token = sessionStorage.getItem('token') ?? '' } catch { /* the browser forbids storage */ }

export const hasToken = () => token !== ''

export function setToken(text) {
  token = text
  try { sessionStorage.setItem('token', text) } catch { /* it lasts until the next reload */ }
}

// A frozen server never begins its answer. Once an answer has begun, it may take as long as the network needs.
const actionMs = 30_000
const pollMs = 8000

// ask returns the text of an answer. Its error has isFromServer unless the network or a proxy has caused it.
async function ask(method, url, body, { timeoutMs = actionMs, signal }) {
  const headers = {}
  if (login) headers.Authorization = login.header
  if (token) headers['Zabkeeper-Token'] = token
  const patience = new AbortController()
  const timer = setTimeout(() => patience.abort(), timeoutMs)
  let answer, text
  try {
    answer = await fetch(url, { method, body, headers, signal: AbortSignal.any([patience.signal, signal].filter(Boolean)) }).finally(() => clearTimeout(timer))
    text = await answer.text()
  } catch {
    throw Object.assign(new Error('This server does not answer'), { unreachable: true })
  }
  if (answer.ok) return text
  let refusal
  try { refusal = JSON.parse(text) } catch { /* it is text */ }
  throw Object.assign(new Error(refusal?.error ?? (text || `Status ${answer.status}`)),
    { status: answer.status, isFromServer: typeof refusal?.error === 'string', isUnconfirmed: refusal?.unconfirmed })
}

// api calls a route of the page. A parameter that is a list is repeated.
export async function api(method, what, parameters = {}, body, options = {}) {
  const query = new URLSearchParams(Object.entries(parameters).flatMap(([name, values]) => [values].flat().map(value => [name, value])))
  const used = login
  try {
    return JSON.parse(await ask(method, `api/${what}?${query}`, body, options))
  } catch (e) {
    if (e.status === 401 && used && used === login) {
      logOut()
      rejected(e.message)
    }
    throw e
  }
}

// poll is for what a view shows as current: it does not wait long for a server that has frozen.
export const poll = (what, parameters) => api('GET', what, parameters, undefined, { timeoutMs: pollMs })

let known = null

export async function loadSettings() {
  known ??= await poll('settings')
}

export const mayWrite = () => known.write

export const link = path => '#/tree' + path.split('/').map(encodeURIComponent).join('/')
