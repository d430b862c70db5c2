// The first view: the verdict, what is wrong, the cluster's figures, and its servers. The server judges; this only shows.
import { el, renew, sentence, table } from './elements.js'
import { fullest, gauge, percent, tiles } from './figures.js'
import { follow, levels } from './health.js'
import { restorePosition } from './memory.js'
import { duration, number } from './numbers.js'

export function showCluster(view, _, left) {
  view.replaceChildren(el('p', { className: 'soft' }, 'Asking the servers…'))
  follow(({ verdict, servers, unreached_leader: unreached }) => {
    const leader = servers?.filter(s => s.role === 'leader' || s.role === 'standalone').sort((a, b) => b.epoch - a.epoch)[0]
    const parts = [banner(verdict, servers ? leadership(servers, leader, unreached) : verdict.note)]
    if (servers) parts.push(tiles(servers, leader, verdict), serverCard(servers, leader, verdict))
    renew(view, parts)
    restorePosition()
  }, left)
}

function banner(verdict, note) {
  const head = el('div', { className: 'head' }, el('span', { className: 'sign', role: 'img', ariaLabel: levels[verdict.level].name }, levels[verdict.level].sign),
    el('div', {}, el('h1', { ariaLive: 'polite' }, verdict.summary), el('p', {}, note)))
  const byCode = Map.groupBy(verdict.findings, f => f.code)
  return el('section', { className: 'verdict ' + verdict.level }, head, ...[...byCode.values()].map(finding))
}

function leadership(servers, leader, unreached) {
  if (unreached) return `Server ${unreached} leads, but cannot be reached from here.`
  if (!leader) return `Servers that answer: ${servers.filter(s => s.connections !== undefined).length} of ${servers.length}. None of them leads.`
  if (servers.length === 1) return 'One server, on its own.'
  return `Server ${leader.number} leads. ${describeMargin(leader.margin)}`
}

// The same words as those of status on a terminal.
function describeMargin(margin) {
  if (!margin) return 'It does not tell which servers may stop.'
  if (margin.spare === 1) return 'The cluster tolerates the failure of one server.'
  if (margin.spare > 1) return `The cluster tolerates the failure of ${margin.spare} servers.`
  return margin.summary
}

function subject(findings) {
  const names = findings.map(f => f.server ?? f.address).filter(Boolean)
  if (!names.length) return 'Cluster'
  return `${names.length === 1 ? 'Server' : 'Servers'} ${names.join(', ')}`
}

// finding shows the findings of one code, with their next step once. Servers with the same evidence share a line.
function finding(all) {
  const { code, severity, next, guide } = all[0]
  const evidence = [...Map.groupBy(all, f => f.evidence)].flatMap(([text, same]) => [el('dt', {}, subject(same)), el('dd', {}, ...withLinks(sentence(text), guide))])
  const step = next.split(/'(\S[^']*)'(?!\w)/).flatMap((part, i) => i % 2 ? el('code', {}, part) : withLinks(part, guide))
  return el('article', { className: 'finding' }, el('div', {}, el('code', { className: 'badge ' + severity }, code)),
    el('dl', {}, ...evidence, el('dt', {}, 'Next step'),
      el('dd', { className: 'next' }, ...step, ' ', manualLink(guide, 'Manual ↗'))))
}

const manualLink = (href, text) => el('a', { href, target: '_blank', rel: 'noreferrer' }, text)

// withLinks links the pages of the manual that a text names. The guide of a finding is such a page too, directly in docs.
const withLinks = (text, guide) =>
  text.split(/\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/).map((part, i) => i % 2 ? manualLink(new URL('../' + part, guide).href, part) : part)

const toldByRole = ['server_down', 'not_serving']

function serverCard(servers, leader, verdict) {
  const mixed = new Set(servers.map(s => s.release).filter(Boolean)).size > 1
  const rows = servers.map(s => {
    const memory = fullest([s])
    const own = verdict.findings.filter(f => f.server === s.number && !toldByRole.includes(f.code))
    const codes = own.map(f => el('code', { className: 'badge ' + f.severity }, f.code))
    return [
      ['Server', el('div', {}, el('b', {}, String(s.number)), s.self ? el('span', { className: 'soft' }, ' (this one)') : null,
        el('div', { className: 'mono soft' }, s.address))],
      ['Role', el('div', { className: 'badges' }, el('span', { className: 'mode ' + s.role.replace(' ', '-') }, s.role), ...codes)],
      ['Version', s.release ? el('span', { className: mixed ? 'differs' : '' }, s.release) : ''],
      ['Uptime', s.figures ? duration(s.figures.uptime_ms) : '', 'number'],
      ['Clients', s.connections === undefined ? '' : number(s.connections), 'number'],
      ['Requests/s', s.rates ? number(s.rates.reads + s.rates.writes) : '', 'number'],
      ['Memory', memory ? el('div', { className: 'share' }, gauge(memory, verdict), percent(memory)) : ''],
      ['Last zxid', s.zxid ? el('div', {}, el('span', { className: 'mono' }, s.zxid), el('div', { className: 'soft' }, behind(s, leader))) : ''],
      ['May stop', mayStop(s, leader)],
    ]
  })
  const notes = servers.filter(s => s.role === 'unknown' && s.why).map(s => `Server ${s.number} was not asked: ${s.why}.`)
  if (leader?.why && servers.length > 1) notes.push(`Server ${leader.number} leads epoch ${leader.epoch}: ${leader.why}.`)
  return el('section', { className: 'card' }, el('h2', {}, 'Servers'), table(rows), ...notes.map(text => el('p', { className: 'soft note' }, text)))
}

function mayStop(s, leader) {
  const answer = leader?.margin?.servers.find(v => v.number === s.number)
  if (!answer) return leader ? 'unknown' : ''
  return answer.may_stop ? 'yes' : el('b', {}, 'no')
}

// Records of the same epoch can be counted. The servers answer one after the other, so only the leader's view compares one moment.
function behind(s, leader) {
  if (!leader?.zxid || s === leader) return ''
  const ahead = BigInt(leader.zxid)
  const own = BigInt(leader.followers?.find(f => f.number === s.number)?.zxid ?? s.zxid)
  if (ahead >> 32n !== own >> 32n) return 'an epoch or more behind'
  return own >= ahead ? 'in sync' : `${number(Number(ahead - own))} behind`
}
