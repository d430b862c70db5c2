// What one znode has: its data, its ACL and its stat.
import { aclButton, describeACL } from './acl.js'
import { coloured, formsOf, fromBase64 } from './data.js'
import { deleteButton } from './deletion.js'
import { createButton, editButton, resumeEdit } from './editing.js'
import { el, reload, renew, stored } from './elements.js'
import { exactDuration, plural, time } from './numbers.js'
import { parent } from './paths.js'
import { link, mayWrite } from './server.js'
import { subtreeButtons } from './subtree.js'
import { ownerOf } from './top.js'

// showNode fills a card, and returns a function that shows the node again after its fields have changed. That function changes only the
// elements made here, so it does not disturb an editor that has taken their place.
export function showNode(card, path, node) {
  const text = el('pre', { tabIndex: 0, ariaLabel: 'Data' })
  const empty = el('p', { className: 'soft' })
  const choice = el('select', { ariaLabel: 'Show data as' })
  const acl = el('div', {})
  const facts = el('dl', { className: 'part' })
  const owner = el('dl', { className: 'owner' })
  const forParents = el('span', { className: 'group' }, ...subtreeButtons(card, path, reload))
  const edit = editButton(card, path, node)
  const bar = el('div', { className: 'bar title' }, el('h2', {}, stored(path.slice(path.lastIndexOf('/') + 1) || '/')), forParents)
  const dataBar = el('div', { className: 'bar' }, el('h3', {}, 'Data'), choice)
  const aclBar = el('div', { className: 'bar' }, el('h3', {}, 'ACL'))
  if (mayWrite()) {
    forParents.append(createButton(path))
    if (path !== '/') bar.append(deleteButton(path, () => { location.hash = link(parent(path)) }))
    dataBar.append(edit)
    aclBar.append(aclButton(card, path, node))
  }

  let forms
  let chosen = '' // by the user
  let session // whose client is shown
  const showData = () => renew(text, [(choice.value === 'JSON' ? coloured : stored)(forms[choice.value]())])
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
    forParents.hidden = Boolean(node.stat.owner)
    renew(acl, [describeACL(node.acl ?? [])])
    renew(facts, factsOf(node).flatMap(([name, value]) => [el('dt', {}, name), el('dd', {}, value)]))
    if (session !== node.stat.owner) {
      session = node.stat.owner
      owner.replaceChildren(...session ? [el('dt', {}, 'Owner'), el('dd', {}, ownerOf(session))] : [])
    }
  }
  update()
  card.replaceChildren(bar, dataBar, text, empty, el('section', { className: 'part' }, aclBar, acl), facts, owner, mayWrite() ? '' : readOnlyNote())
  resumeEdit(card, path)
  return update
}

const readOnlyNote = () => el('p', { className: 'soft note part' }, 'This page only reads. To change znodes here, set ', el('code', {}, 'write = true'),
  ' under ', el('code', {}, '[admin]'), ' in the server’s settings. Or use ', el('code', {}, 'zabkeeper edit'), '.')

function factsOf({ stat: s, container, ttl_ms: ttl }) {
  const facts = [['Created', time(s.created)], ['Changed', time(s.changed)], ['Version', `${s.version} of the data, ${s.acl_version} of the ACL`],
    ['Length', plural(s.length, 'byte')], ['Transactions', `${s.czxid} created, ${s.mzxid} changed, ${s.pzxid} children`]]
  if (container) facts.push(['Container', 'The servers delete it after its last child.'])
  if (ttl) facts.push(['TTL', `The servers delete it if it has no children, and has not changed for ${exactDuration(ttl)}.`])
  if (s.owner) facts.push(['Ephemeral', el('a', { href: '#/sessions/' + s.owner }, `of session ${s.owner}`)])
  return facts
}
