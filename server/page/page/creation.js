// Creating a znode.
import { aclEditor, confirmACL, isStoredAs, lockoutWarning, openACL, withACLAdvice } from './acl.js'
import { asText, fromBase64 } from './data.js'
import { el, sentence, stored } from './elements.js'
import { draftOf, dropDraft, keepDraft } from './memory.js'
import { join } from './paths.js'
import { api, link, poll, user } from './server.js'
import { write } from './writing.js'

const dialog = document.getElementById('create')

export function createButton(path, node) {
  const create = el('button', { type: 'button' }, 'New child')
  create.addEventListener('click', () => {
    const form = draftOf(draftKey(path)) ?? creationForm(path)
    dialog.replaceChildren(form)
    dialog.showModal()
    form.dispatchEvent(new CustomEvent('shown', { detail: node }))
  })
  return create
}

const draftKey = path => 'child of ' + path

// creationForm stays open until the znode exists. After an error, its text also outlasts Cancel, so that the user can log in.
function creationForm(path) {
  const form = document.getElementById('creation').content.firstElementChild.cloneNode(true)
  const error = form.querySelector('.caution')
  const origin = form.querySelector('.origin')
  const acl = aclEditor([])
  let parent // the znode at path, which the view keeps current
  let offered = [] // the entries that the editor has begun with
  let byDefault = null // the same, if they are the default ACL
  const isEdited = () => acl.entries().join('\n') !== offered.join('\n')
  form.querySelector('h2').append(stored(path))
  origin.after(acl.element)
  keepDraft(draftKey(path), form, () => Boolean(form.name.value || form.data.value) || isEdited())

  function fail(text) {
    error.replaceChildren(el('span', {}, text))
    error.hidden = false
    error.scrollIntoView({ block: 'nearest' })
  }
  function close() {
    dropDraft(draftKey(path), form)
    if (form.isConnected) dialog.close()
  }
  const typed = () => JSON.stringify([form.name.value, form.data.value, isEdited() && acl.entries()]) // the default may arrive late
  function send(entries) {
    const made = join(path, form.name.value)
    const data = form.data.value
    const sent = typed()
    const name = user()
    const lastChild = BigInt(parent.stat.pzxid) // an older znode with the same data is not this one
    async function find() {
      const now = await poll('node', { path: made })
      return BigInt(now.stat.czxid) > lastChild && asText(fromBase64(now.data)) === data && (!entries.length || isStoredAs(entries, name, now.acl))
    }
    function done() {
      if (typed() !== sent) return fail(`Your earlier attempt was stored, as ${made}. What you have changed since is not saved yet.`)
      if (form.checkVisibility()) location.hash = link(made)
      close()
    }
    function explain(e) {
      fail(sentence(withACLAdvice(e.message)) + e.addition)
      return form.checkVisibility() ? '' : e.message
    }
    write(form, { what: 'node', parameters: { path: made, create: '', acl: entries }, body: data, find, done, explain })
  }
  // The default depends on the login, so ask for it each time.
  form.addEventListener('shown', async event => {
    parent = event.detail
    error.hidden = true // so that Cancel discards the text this time
    const answer = await api('GET', 'default-acl', { path }).catch(e => ({ error: e }))
    origin.replaceChildren(el('span', {}, answer.error?.message ?? describeDefault(answer.acl)))
    if (isEdited()) return
    byDefault = answer.acl ?? null
    offered = byDefault ?? (answer.error.status === 409 ? ['auth::cdrwa'] : [])
    acl.show(offered)
  })
  form.querySelector('[value=cancel]').addEventListener('click', () => error.hidden ? close() : dialog.close())
  form.addEventListener('submit', event => {
    event.preventDefault()
    const entries = acl.entries()
    if (!isEdited()) return send(byDefault ? [] : entries) // without entries, the server applies the default
    if (!entries.length) return fail('An ACL needs at least one entry.')
    const warning = lockoutWarning(byDefault ?? openACL, entries)
    if (!warning) return send(entries)
    confirmACL({ question: 'Create the znode with this ACL?', answer: 'Create anyway', path: join(path, form.name.value), before: offered, after: entries, warning },
      () => send(entries))
  })
  return form
}

const describeDefault = acl => acl.join() === openACL.join() ? 'By default, the new znode is open to everyone.' : 'By default, the new znode gets the ACL of its parent.'
