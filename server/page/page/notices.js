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
