// Deletion of a node with everything below it, after a look at what will go.
import { asks, el, stored, trouble } from './elements.js'
import { bytes, number, plural } from './numbers.js'
import { parent } from './paths.js'
import { api, link, poll } from './server.js'
import { whileBusy, write } from './writing.js'

export function deleteButton(path) {
  const button = el('button', { type: 'button', className: 'risky' }, 'Delete')
  const done = () => {
    if (button.isConnected) location.hash = link(parent(path))
  }
  const find = () => poll('stat', { path }).then(() => false, e => e.status === 404 && e.isFromServer)
  const remove = digest => write(button, { method: 'DELETE', what: 'subtree', parameters: { path, digest }, find, done })
  button.addEventListener('click', () => whileBusy(button, async () => {
    const plan = await api('GET', 'deletion', { path })
    if (button.isConnected) confirm(plan, () => remove(plan.digest))
  }).catch(e => trouble(e.message)))
  return button
}

function confirm(plan, agreed) {
  trouble('')
  const several = plan.znodes > 1
  const dialog = asks('remove', agreed)
  dialog.querySelector('h2').textContent = several ? `Delete ${number(plan.znodes)} znodes?` : 'Delete this znode?'
  dialog.querySelector('p').textContent = consequences(plan)
  const more = plan.znodes - plan.paths.length
  dialog.querySelector('pre').replaceChildren(...plan.paths.map(path => el('div', {}, stored(path))),
    more ? el('div', { className: 'soft' }, `and ${number(more)} more`) : '')

  // A subtree does not go by a slip of the hand. Typing the number also makes sure that it was read.
  const label = dialog.querySelector('label')
  const field = label.querySelector('input')
  label.hidden = !several
  label.firstChild.textContent = `To confirm, type ${plan.znodes}`
  Object.assign(field, { required: several, pattern: String(plan.znodes), inputMode: 'numeric' })
  const cancel = dialog.querySelector('[value=cancel]')
  cancel.onclick = () => dialog.close('cancel')
  if (several) field.focus()
  else cancel.focus()
}

function consequences({ bytes: size, ephemerals, unreadable }) {
  const sentences = [`This removes ${bytes(size)} of data, and cannot be undone.`]
  if (ephemerals) sentences.push(`It includes ${plural(ephemerals, 'ephemeral znode')}: a running client may lose a lock or a registration.`)
  if (unreadable) sentences.push(`It includes ${plural(unreadable, 'znode')} that you may not read.`)
  return sentences.join(' ')
}
