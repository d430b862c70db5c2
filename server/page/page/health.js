// Asks about the cluster as long as the page is open, so that every view shows the verdict, and the rates have a history.
import { repeat } from './loading.js'
import { poll } from './server.js'

// history has the cluster's rates and sizes, the oldest first.
export const history = []
export const historyMs = 5 * 60_000

// Rates are averages over about this time, like those of Top.
const windowMs = 5000

// recent has the answers of that time, and the last one before it.
const recent = []

// state has the verdict, and the servers if this one has answered. It is null until the first attempt has ended.
let state = null
let listener = null
let watch = null

// follow calls show with every state, once a second, until the signal comes.
export function follow(show, left) {
  listener = show
  left.addEventListener('abort', () => { listener = null })
  if (state) show(state)
  watchCluster()
}

// watchCluster asks at once, and then regularly. It goes on in a hidden tab, whose title shows the verdict.
export function watchCluster() {
  watch?.abort()
  watch = new AbortController()
  const { signal } = watch
  repeat(async () => {
    const answer = await poll('cluster').catch(e => ({ verdict: silence(e) })) // an old "may stop" would be no answer
    if (signal.aborted) return
    state = answer
    if (state.servers) addRates(state.servers)
    showBadge(state.verdict)
    listener?.(state)
    return listener ? 1000 : 3000
  }, signal)
}

const silence = error => ({
  level: 'unknown',
  summary: error.unreachable ? 'This server does not answer.' : 'This server cannot report on the cluster.',
  note: `${error.unreachable ? '' : `Reason: ${error.message}. `}The cluster may be fine: open another server's page, or run 'zabkeeper status'. This page keeps trying.`,
  findings: [],
})

export const levels = {
  ok: { name: 'Healthy', sign: '✓' },
  warning: { name: 'Warning', sign: '!' },
  critical: { name: 'Critical', sign: '✕' },
  unknown: { name: 'No answer', sign: '?' },
}

function showBadge({ level, summary }) {
  const { name, sign } = levels[level]
  Object.assign(document.getElementById('health'), { hidden: false, className: 'badge ' + level, textContent: `${sign} ${name}`, title: summary })
  document.title = level === 'ok' ? 'zabkeeper' : `${name}: ${summary} · zabkeeper`
}

// addRates gives each server its rates, and adds their sums to the history.
function addRates(servers) {
  const at = Date.now()
  while (recent.length > 1 && at - recent[1].at >= windowMs) recent.shift()
  for (const s of servers) {
    const earlier = recent.map(answer => answer.servers.find(other => other.number === s.number)?.figures)
    s.rates = earlier.map(before => ratesBetween(before, s.figures)).find(Boolean)
  }
  recent.push({ at, servers })
  const known = servers.map(s => s.rates).filter(Boolean)
  const sum = name => known.reduce((total, rates) => total + rates[name], 0)
  const clients = servers.reduce((total, s) => total + (s.connections ?? 0), 0)
  const znodes = Math.max(...servers.map(s => s.znodes ?? 0)) || history.at(-1)?.znodes || 0 // a server without a leader does not tell
  if (known.length) {
    history.push({ at, clients, znodes, reads: sum('reads'), writes: sum('writes'), read_ms: sum('read_ms'), write_ms: sum('write_ms') })
  }
  while (history.length && at - history[0].at > historyMs) history.shift()
}

// ratesBetween returns what a server's counters have gained per second, or null if they have begun again.
function ratesBetween(before, now) {
  if (!before || !now || now.uptime_ms <= before.uptime_ms) return null
  const seconds = (now.uptime_ms - before.uptime_ms) / 1000
  const rates = ['reads', 'writes', 'read_ms', 'write_ms'].map(name => [name, (now[name] - before[name]) / seconds])
  return rates.some(([, rate]) => rate < 0) ? null : Object.fromEntries(rates)
}
