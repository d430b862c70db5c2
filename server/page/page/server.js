// What this page asks its server, and as whom.
// The password stays in this page, and is gone when it is closed or loaded again.
let login = null

export function logIn(scheme, name, password) {
  const bytes = new TextEncoder().encode(`${name}:${password}`)
  login = { name, header: `${scheme} ${btoa(String.fromCharCode(...bytes))}` }
}

export function logOut() { login = null }

export function user() { return login?.name }

// A token only reads, and expires. So it may outlast a reload, though not its tab.
let token = ''
try { token = sessionStorage.getItem('token') ?? '' } catch { /* the browser forbids storage */ }

export const hasToken = () => token !== ''

export function setToken(text) {
  token = text
  try { sessionStorage.setItem('token', text) } catch { /* it lasts until the next reload */ }
}

export async function ask(method, url, body, signal) {
  const headers = {}
  if (login) headers.Authorization = login.header
  if (token) headers['Zabkeeper-Token'] = token
  let answer
  try {
    answer = await fetch(url, { method, body, signal, headers })
  } catch {
    throw Object.assign(new Error('This server does not answer'), { unreachable: true })
  }
  const text = await answer.text()
  if (!answer.ok) {
    let message = text
    try { message = JSON.parse(text).error } catch { /* it is text */ }
    throw Object.assign(new Error(message), { status: answer.status })
  }
  return text
}

export async function api(method, what, parameters = {}, body) {
  return JSON.parse(await ask(method, `api/${what}?${new URLSearchParams(parameters)}`, body))
}

// poll is for what a view shows as current: it does not wait long for a server that has frozen.
export async function poll(what, parameters = {}) {
  return JSON.parse(await ask('GET', `api/${what}?${new URLSearchParams(parameters)}`, undefined, AbortSignal.timeout(8000)))
}

let known = { write: false, commands: '/commands' }

export async function settings() {
  known = await api('GET', 'settings')
}

export const mayWrite = () => known.write

// jsonTokens matches the strings, other values and punctuation of JSON, as they are written.
export const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s"{}[\],:]+|[{}[\],:]/g

// command asks ZooKeeper's admin server. Sessions are numbers of 64 bits, which JavaScript
// does not have: they become text.
export async function command(name) {
  const text = await ask('GET', `${known.commands}/${name}`)
  const answer = JSON.parse(text.replace(jsonTokens, token => /^-?\d{16,}$/.test(token) ? `"${token}"` : token))
  if (answer.error) throw new Error(answer.error)
  return answer
}

export const pause = ms => new Promise(over => setTimeout(over, ms))

export const hex = id => '0x' + BigInt.asUintN(64, BigInt(id)).toString(16)

export const link = path => '#/tree' + path.split('/').map(encodeURIComponent).join('/')
