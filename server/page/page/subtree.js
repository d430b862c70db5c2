// Export of a subtree to a file, and import with the differences shown first.
import { asText, dump, fromBase64 } from './data.js'
import { el, stored, trouble } from './elements.js'
import { closeForm, dropDraft, openForm } from './memory.js'
import { join } from './paths.js'
import { api, atLogOut, link } from './server.js'
import { whileBusy, write } from './writing.js'

export function exportButton(path) {
  const button = el('button', { type: 'button' }, 'Export')
  button.addEventListener('click', () => {
    const signal = atLogOut()
    whileBusy(button, () => exportFile(path, signal)).catch(e => signal.aborted || trouble(e.message))
  })
  return button
}

// The parent is where a deletion leaves the user, so it is a likely wrong place to bring a subtree back.
const whereItGoes = path => `The top of the file goes to ${path} itself. To bring back a deleted child, go to its path, and press Import there.`

export function importButton(card, path, { exists }) {
  const hint = exists ? whereItGoes(path) : ''
  const file = el('input', { type: 'file', hidden: true, ariaLabel: 'Exported file' })
  const button = el('button', { type: 'button' }, 'Import')
  async function preview() {
    trouble('')
    const saved = await file.files[0].arrayBuffer() // the server knows how editors save text
    const plan = await api('PUT', 'subtree', { path }, saved)
    if (button.isConnected) showChanges(card, path, saved, plan, hint)
  }
  button.addEventListener('click', () => file.click())
  file.addEventListener('change', async () => {
    await whileBusy(button, preview).catch(e => trouble(hint && e.status === 409 ? `${hint} Otherwise: ${e.message}` : e.message))
    file.value = ''
  })
  return el('span', { className: 'group' }, button, file)
}

// The file is the same as that of 'zabkeeper export': a node per line, and a last line only if nothing is missing.
async function exportFile(path, signal) {
  const { first_line: first, nodes, last_line: last, denied, ...gaps } = await api('GET', 'subtree', { path }, undefined, { signal })
  signal.throwIfAborted()
  const problems = []
  if (denied.length) problems.push(`Not exported, because you may not read them: ${firstOf(denied.map(below => below === '/' ? path : join(path, below.slice(1))))}`)
  for (const text of [gaps.warning, gaps.digests, gaps.ephemerals, gaps.containers, gaps.quotas]) {
    if (text) problems.push(`Warning: ${text}`)
  }
  if (!last) problems.push('The file is incomplete, so an import will refuse it')
  trouble(problems.join('. '))
  const saved = [first, ...nodes.map(n => JSON.stringify(n)), last].filter(Boolean)
  const url = URL.createObjectURL(new Blob(saved.map(line => line + '\n')))
  el('a', { href: url, download: (path.split('/').pop() || 'tree') + '.json' }).click()
  setTimeout(() => URL.revokeObjectURL(url), 60_000) // a busy browser takes a while to begin
}

const namedMax = 3

const firstOf = paths => paths.slice(0, namedMax).join(', ') + (paths.length > namedMax ? ` and ${paths.length - namedMax} more` : '')

const countOf = ({ changes, counters }) => changes.length + (counters?.length ?? 0)

function showChanges(card, path, text, plan, hint) {
  const { changes, counters, quotas, digest, warnings, origin } = plan
  const count = countOf(plan)
  const cancel = el('button', { type: 'button' }, count ? 'Cancel' : 'Back')
  const apply = el('button', { type: 'button', className: 'main' }, `Apply ${count === 1 ? '1 change' : count.toLocaleString() + ' changes'}`)
  const untouched = count ? 'Nothing has changed yet. Znodes that the file lacks stay as they are.' : 'This import would change nothing.'
  const state = el('p', { className: 'soft' }, untouched)
  const elsewhere = () => el('p', { className: 'caution', role: 'alert' }, 'This file was exported from ', stored(origin),
    `, not from here. The top of the file goes to ${path} itself. To bring it back, `,
    el('a', { href: link(origin), onclick: () => dropDraft(path, form) }, `go to ${origin}`), ', and press Import there.')
  const form = el('form', { className: 'edit' }, el('div', { className: 'bar' }, el('h2', {}, 'Import into ', stored(path)), cancel, count ? apply : ''),
    state, origin && origin !== path ? elsewhere() : null,
    !origin && hint && count ? el('p', { className: 'soft' }, hint) : null,
    ...(warnings ?? []).map(warning => el('p', { className: 'caution', role: 'alert' }, stored(`Warning: ${warning}.`))),
    ...(quotas ?? []).map(quota => el('p', { className: 'soft' }, stored(`Quota: ${quota}.`))),
    ...(counters ?? []).map(c => el('section', { className: 'change' },
      el('h3', {}, stored(c.path), el('span', { className: 'soft' }, 'sequence counter')),
      el('p', {}, `Raising it by ${c.steps.toLocaleString()} takes ${(2 * c.steps).toLocaleString()} writes.`))),
    ...changes.map(c => el('section', { className: 'change' },
      el('h3', {}, stored(c.path), el('span', { className: 'soft' }, c.create ? ['new', ...c.access ?? []].join(', ') : 'changed')),
      el('pre', { tabIndex: 0, ariaLabel: 'Differences' }, ...difference(lines(c.before), lines(c.after))))))
  const close = () => closeForm(path, form)
  cancel.addEventListener('click', close)
  const find = async () => countOf(await api('PUT', 'subtree', { path }, text)) === 0
  function explain(error) {
    state.textContent = error.mayBeStored ? 'The import may have taken effect, so these differences may be out of date.' : untouched
    return error.message
  }
  apply.addEventListener('click', () => {
    state.textContent = 'Importing…'
    write(form, { what: 'subtree', parameters: { path, apply: digest }, body: text, find, done: close, explain })
  })
  openForm(card, path, form, () => count > 0)
  cancel.focus()
}

// lines are those of data in base64.
function lines(data) {
  if (!data) return []
  const bytes = fromBase64(data)
  return (asText(bytes) ?? dump(bytes)).split('\n')
}

const linesMax = 5000

// difference shows the lines from the first to the last that differ, and one around them.
function difference(before, after) {
  let start = 0
  while (start < Math.min(before.length, after.length) && before[start] === after[start]) start++
  let end = 0
  while (end < Math.min(before.length, after.length) - start && before.at(-1 - end) === after.at(-1 - end)) end++
  const line = (mark, name) => text => el('div', { className: name }, `${mark} `, stored(text))
  const few = (all, show) => [...all.slice(0, linesMax).map(show),
    ...all.length > linesMax ? [el('div', { className: 'soft' }, `and ${(all.length - linesMax).toLocaleString()} lines more`)] : []]
  return [...before.slice(Math.max(start - 1, 0), start).map(line(' ', 'soft')),
    ...few(before.slice(start, before.length - end), line('−', 'old')),
    ...few(after.slice(start, after.length - end), line('+', 'new')),
    ...after.slice(after.length - end).slice(0, 1).map(line(' ', 'soft'))]
}
