// What this page asks its server, and as whom.
// The password stays in this page, and is gone when it is closed or loaded again.
let login = null

// changes counts the writes and logins, after which a remembered answer is out of date.
export let changes = 0

export function noteChange() { changes++ }

export function logIn(scheme, name, password) {
  const bytes = new TextEncoder().encode(`${name}:${password}`)
  login = { name, header: `${scheme} ${btoa(String.fromCharCode(...bytes))}` }
  noteChange()
}

export function logOut() {
  login = null
  noteChange()
}

let rejected = () => {}

// onRejection sets the function that is called after a login was rejected and forgotten.
export function onRejection(listener) { rejected = listener }

export function user() { return login?.name }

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
async function ask(method, url, body, timeoutMs) {
  const headers = {}
  if (login) headers.Authorization = login.header
  if (token) headers['Zabkeeper-Token'] = token
  const patience = new AbortController()
  const timer = setTimeout(() => patience.abort(), timeoutMs)
  let answer, text
  try {
    answer = await fetch(url, { method, body, headers, signal: patience.signal }).finally(() => clearTimeout(timer))
    text = await answer.text()
  } catch {
    throw Object.assign(new Error('This server does not answer'), { unreachable: true })
  }
  if (answer.ok) return text
  let message
  try { message = JSON.parse(text).error } catch { /* it is text */ }
  throw Object.assign(new Error(message ?? (text || `Status ${answer.status}`)), { status: answer.status, isFromServer: typeof message === 'string' })
}

// api calls a route of the page. A parameter that is a list is repeated.
export async function api(method, what, parameters = {}, body, timeoutMs = actionMs) {
  const query = new URLSearchParams(Object.entries(parameters).flatMap(([name, values]) => [values].flat().map(value => [name, value])))
  const used = login
  try {
    return JSON.parse(await ask(method, `api/${what}?${query}`, body, timeoutMs))
  } catch (e) {
    if (e.status === 401 && used && used === login) {
      logOut()
      rejected(e.message)
    }
    throw e
  }
}

// poll is for what a view shows as current: it does not wait long for a server that has frozen.
export const poll = (what, parameters) => api('GET', what, parameters, undefined, pollMs)

let known = null

export async function loadSettings() {
  known ??= await poll('settings')
}

export const mayWrite = () => known.write

// jsonTokens matches the strings, other values and punctuation of JSON, as they are written.
export const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s"{}[\],:]+|[{}[\],:]/g

// command asks ZooKeeper's admin server. Sessions are numbers of 64 bits, which JavaScript
// does not have: they become text.
export async function command(name) {
  const text = await ask('GET', `${known.commands}/${name}`, undefined, pollMs)
  const answer = JSON.parse(text.replace(jsonTokens, token => /^-?\d{16,}$/.test(token) ? `"${token}"` : token))
  if (answer.error) throw new Error(answer.error)
  return answer
}

export const hex = id => '0x' + BigInt.asUintN(64, BigInt(id)).toString(16)

export const link = path => '#/tree' + path.split('/').map(encodeURIComponent).join('/')
