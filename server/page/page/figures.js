// The cluster's size and load, as tiles.
import { el } from './elements.js'
import { history } from './health.js'
import { bytes, duration, milliseconds, number, plural } from './numbers.js'

export function tiles(servers, leader, verdict) {
  const answering = servers.filter(s => s.connections !== undefined)
  const sum = value => answering.reduce((total, s) => total + (value(s) ?? 0), 0)
  const copy = leader ?? answering.find(s => s.self) // every server has the whole tree
  const memory = fullest(servers)
  const current = servers.some(s => s.rates)
  return el('section', { className: 'tiles', ariaLabel: 'Figures' },
    tile('Clients', number(sum(s => s.connections)), plural(sum(s => s.figures?.watches), 'watch', 'watches'), chart('clients')),
    tile('Znodes', copy?.znodes ? number(copy.znodes) : '–', copy?.figures ? `${bytes(copy.figures.data_bytes)} of data` : '', chart('znodes')),
    memory ? tile('Memory', percent(memory), `${memory.part}: ${bytes(memory.bytes)} of ${bytes(memory.max)}`, gauge(memory, verdict))
      : tile('Memory', '–', 'no limit is known'),
    rateTile('Reads/s', 'reads', 'read_ms', current),
    rateTile('Writes/s', 'writes', 'write_ms', current))
}

const tile = (name, value, note, picture = null) =>
  el('div', { className: 'card tile' }, el('h2', {}, name), el('p', { className: 'value' }, value), el('p', { className: 'soft' }, note), picture)

function rateTile(name, count, time, current) {
  const last = history.at(-1)
  if (!current || !last) return tile(name, '–', 'measuring…')
  return tile(name, number(last[count]), last[count] ? `${milliseconds(last[time] / last[count])} on average` : 'none now', chart(count))
}

// fullest returns the part of these servers' memory that is nearest to its limit.
export function fullest(servers) {
  const parts = servers.flatMap(s => s.figures?.memory ?? []).filter(m => m.max > 0)
  const most = parts.sort((a, b) => b.bytes / b.max - a.bytes / a.max)[0]
  return most && { ...most, percent: Math.floor(100 * most.bytes / most.max) }
}

export const percent = memory => memory.percent < 1 ? '<1%' : `${memory.percent}%`

// gauge has the colour of the verdict's finding about memory.
export function gauge(memory, verdict) {
  const finding = verdict.findings.find(f => f.code.startsWith('memory_'))
  const filled = el('div', { className: finding && memory.percent >= 50 ? finding.severity : '' })
  filled.style.width = `${Math.min(memory.percent, 100)}%`
  return el('div', { className: 'gauge' }, filled)
}

function svg(name, attributes, ...children) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value)
  made.append(...children)
  return made
}

// A history that has just begun does not fill the chart.
const spanMinMs = 15_000

// chart draws a figure since the page was opened, from zero to its peak.
function chart(name) {
  if (history.length < 2) return null
  const end = history.at(-1).at
  const span = Math.max(end - history[0].at, spanMinMs)
  const peak = Math.max(...history.map(rates => rates[name]))
  const x = rates => (100 - 100 * (end - rates.at) / span).toFixed(2)
  const points = history.map(rates => `${x(rates)},${(29 - 27 * rates[name] / Math.max(peak, 1)).toFixed(2)}`).join(' ')
  const label = `Peak of the last ${duration(span)}: ${number(peak)}`
  return svg('svg', { class: 'chart', viewBox: '0 0 100 30', preserveAspectRatio: 'none', role: 'img' }, svg('title', {}, label),
    svg('polygon', { points: `${x(history[0])},30 ${points} 100,30` }), svg('polyline', { points }))
}
