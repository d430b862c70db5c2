// Questions of a form before it overwrites something. They stand above its fields, and only their own button says yes.
import { el } from './elements.js'

export const noticeArea = () => el('div', { className: 'cards question', hidden: true })

// showNotice gives the focus to the notice and not to its button, so that a repeated key agrees to nothing.
export function showNotice(area, { text, answer, agreed, details = '' }) {
  const button = el('button', { type: 'button' }, answer)
  const notice = el('div', { className: 'caution', role: 'alert', tabIndex: -1 }, el('p', {}, text), button)
  button.addEventListener('click', agreed)
  area.replaceChildren(notice, details)
  area.hidden = false
  notice.focus({ preventScroll: true })
  notice.scrollIntoView({ block: 'nearest' })
}

// showConflict shows the version that has made the server refuse a write. It returns the text for a user who has left the form.
export function showConflict(area, error, { subject, agreed, details }) {
  const cause = error.mayBeStored ? `This attempt was not saved. Your earlier attempt or another client has changed this ${subject}`
    : `Not saved. Another client has changed this ${subject}`
  const text = `${cause} since you read it. That version is below. Overwrite replaces it with yours. Cancel discards yours.`
  showNotice(area, { text, answer: 'Overwrite', agreed, details })
  return area.isConnected ? '' : `${cause}. Your draft is still there.`
}
