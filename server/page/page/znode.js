// What one znode has: its data, its ACL and its stat.
import { aclButton, describeACL } from './acl.js'
import { createButton } from './creation.js'
import { coloured, formsOf, fromBase64 } from './data.js'
import { deleteButton } from './deletion.js'
import { editButton } from './editing.js'
import { el, renew, stored } from './elements.js'
import { fillCard } from './memory.js'
import { exactDuration, plural, time } from './numbers.js'
import { mayWrite, passwordHint } from './server.js'
import { exportButton, importButton } from './subtree.js'
import { ownerOf } from './top.js'

// showNode fills a card, and returns a function that shows the node again after its fields have changed. That function changes only the
// elements made here, so it does not disturb an editor that has taken their place.
export function showNode(card, path, node) {
  const text = el('pre', { tabIndex: 0, ariaLabel: 'Data' })
  const empty = el('p', { className: 'soft' })
  const binary = el('p', { className: 'soft note' }, 'This data is not text, so the page cannot edit it. Use ', el('code', {}, 'zabkeeper set'), '.')
  const choice = el('select', { ariaLabel: 'Show data as' })
  const acl = el('div', {})
  const facts = el('div', { className: 'group' })
  const owner = el('div', { className: 'group' })
  const forParents = el('span', { className: 'group' }, exportButton(path))
  const edit = editButton(card, path, node)
  const bar = titleBar(path, forParents)
  const dataBar = el('div', { className: 'bar' }, el('h3', {}, 'Data'), choice)
  const aclBar = el('div', { className: 'bar' }, el('h3', {}, 'ACL'))
  if (mayWrite()) {
    forParents.append(importButton(card, path, { exists: true }), createButton(path, node))
    if (!node.reserved) bar.append(deleteButton(path))
    dataBar.append(edit)
    aclBar.append(aclButton(card, path, node))
  }

  let forms
  let chosen = '' // by the user
  let session // whose client is shown
  function showData() {
    text.classList.toggle('hex', choice.value.startsWith('hex'))
    renew(text, [(choice.value === 'JSON' ? coloured : stored)(forms[choice.value]())])
  }
  choice.addEventListener('change', () => {
    chosen = choice.value
    showData()
  })
  function update() {
    const bytes = fromBase64(node.data)
    forms = formsOf(bytes)
    renew(choice, Object.keys(forms).map(name => el('option', {}, name)))
    choice.value = chosen in forms ? chosen : Object.keys(forms)[0]
    showData()
    text.hidden = choice.hidden = !bytes.length
    empty.hidden = !text.hidden
    empty.textContent = node.data === null ? 'No data (null)' : 'No data (0 bytes)'
    edit.hidden = !forms.text
    binary.hidden = !edit.hidden || !mayWrite()
    forParents.hidden = Boolean(node.stat.owner)
    renew(acl, [describeACL(node.acl ?? [])])
    renew(facts, factsOf(node).flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)]))
    if (session !== node.stat.owner) {
      session = node.stat.owner
      owner.replaceChildren(...session ? [el('dt', {}, 'Owner'), el('dd', {}, ownerOf(session))] : [])
    }
  }
  update()
  fillCard(card, path, bar, dataBar, text, empty, binary, el('section', { className: 'part' }, aclBar, acl), el('dl', { className: 'part' }, facts, owner),
    mayWrite() ? '' : readOnlyNote())
  return update
}

const titleBar = (path, buttons) => el('div', { className: 'bar title' }, el('h2', {}, stored(path.slice(path.lastIndexOf('/') + 1) || '/')), buttons)

export function showMissing(card, path) {
  fillCard(card, path, titleBar(path, mayWrite() ? importButton(card, path, { exists: false }) : null),
    el('p', {}, stored(path), ' does not exist.', mayWrite() ? ' Import creates it from an exported file, with its ACLs.' : null))
}

// showUnreadable gets the znode's ACL and stat if the user has the permission admin, and otherwise null.
export function showUnreadable(card, path, node) {
  const aclBar = el('div', { className: 'bar' }, el('h3', {}, 'ACL'), node && mayWrite() ? aclButton(card, path, node) : null)
  fillCard(card, path, titleBar(path, null), el('p', { className: 'caution' }, `Permission denied. Log in as a user who may read ${path}.${passwordHint()}`),
    node ? el('section', { className: 'part' }, aclBar, describeACL(node.acl ?? [])) : '')
}

const readOnlyNote = () => el('p', { className: 'soft note part' }, 'This page only reads. To change znodes here, set ', el('code', {}, 'write = true'),
  ' under ', el('code', {}, '[admin]'), ' in the server’s settings. Or use ', el('code', {}, 'zabkeeper edit'), '.')

function factsOf({ stat: s, container, ttl_ms: ttl, participant }) {
  const facts = [[participant ? 'Joined the queue' : 'Created', time(s.created)], ['Changed', time(s.changed)], ['Version', `${s.version} of the data, ${s.acl_version} of the ACL`],
    ['Length', plural(s.length, 'byte')], ['Transactions', `${s.czxid} created, ${s.mzxid} changed, ${s.pzxid} children`]]
  if (container) facts.push(['Container', 'The servers delete it after its last child.'])
  if (ttl) facts.push(['TTL', `The servers delete it if it has no children, and has not changed for ${exactDuration(ttl)}.`])
  if (s.owner) facts.push(['Ephemeral', el('a', { href: '#/sessions/' + s.owner }, `of session ${s.owner}`)])
  return facts
}
