// Making elements, and the line above the views that says how an action has ended.

// el makes an element with properties and children, which are elements or text.
export function el(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties)
  for (const child of children) {
    if (child !== null) e.append(typeof child === 'string' ? visible(child) : child)
  }
  return e
}

// stored shows what a client has written. White space at its ends would be invisible, too.
export const stored = text => el('span', { className: 'mono' }, visible(text, true))

// These characters have no shape, look like a space, or change the order of the text around them.
const shapeless = /((?![\t\n ])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}])/u
// Words that are written from right to left would change places with each other across punctuation.
const rightToLeft = /([\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc](?: ?[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc])*)/
// A megabyte of marks would freeze the browser, so further ones are plain text.
const marksMax = 5000

const codeOf = c => 'U+' + c.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')

// A field can hold only text, so there these characters are spelled out.
export const spelled = text => text.replace(new RegExp(shapeless, 'gu'), c => `<${codeOf(c)}>`)

export const unspelled = text => text.replace(/<U\+((?:10|[0-9A-F])?[0-9A-F]{4})>/g, (code, digits) => {
  const c = String.fromCodePoint(parseInt(digits, 16))
  return shapeless.test(c) ? c : code
})

// visible returns text in which every character can be seen, in the order in which it is stored.
function visible(text, ends) {
  const all = new DocumentFragment()
  let plain = ''
  let marks = 0
  const add = (name, text, instead) => {
    if (++marks > marksMax) { plain += instead; return }
    all.append(plain, Object.assign(document.createElement(name), { textContent: text }))
    plain = ''
  }
  const mark = c => add('mark', codeOf(c), `<${codeOf(c)}>`)
  const first = ends && text[0] === ' ' ? 1 : 0
  const last = ends && text.length > first && /[\t\n ]/.test(text.at(-1)) ? text.length - 1 : text.length
  if (first) mark(' ')
  text.slice(first, last).split(shapeless).forEach((part, i) => {
    if (i % 2) return mark(part)
    part.split(rightToLeft).forEach((words, j) => { if (j % 2) add('bdi', words, `\u2068${words}\u2069`); else plain += words })
  })
  if (last < text.length) mark(text[last])
  all.append(plain)
  return all
}

const bar = document.getElementById('trouble')

function showMessage(text, className) {
  const close = el('button', { type: 'button', onclick: () => trouble('') }, 'Close')
  bar.replaceChildren(...text ? [el('span', {}, text), close] : [])
  Object.assign(bar, { hidden: !text, className })
}

export const trouble = text => showMessage(text, 'critical')

export const inform = text => showMessage(text, 'ok')

// A text may begin with a name or a path, whose case counts.
export const sentence = text => text.replace(/^[a-z](?=[a-z]* )/, letter => letter.toUpperCase()).replace(/[^.]$/, '$&.')

// table has a heading for each cell, which phones show beside it. A cell is a name, a value, and perhaps a class.
// heading returns what stands for a name above its column.
export function table(rows, heading = name => name) {
  const headings = (rows[0] ?? []).map(([name, , className = '']) => el('th', { className }, heading(name)))
  const cell = ([name, value, className = '']) => {
    const made = el('td', { className }, value === '' ? null : value)
    made.dataset.name = name
    return made
  }
  return el('div', { className: 'scrolls' },
    el('table', {}, el('thead', {}, el('tr', {}, ...headings)), el('tbody', {}, ...rows.map(cells => el('tr', {}, ...cells.map(cell))))))
}

// renew gives an element new children, but keeps the old nodes that are the same, and so the focus and the selection in them.
export function renew(parent, children) {
  const old = [...parent.childNodes]
  children.forEach((child, i) => {
    if (!old[i]) parent.append(child)
    else if (old[i].cloneNode().isEqualNode(child.cloneNode())) renew(old[i], [...child.childNodes])
    else old[i].replaceWith(child)
  })
  for (const surplus of old.slice(children.length)) surplus.remove()
}

// crumbs shows a path with a link for each of its ancestors. Its text is the path, so that it can be copied.
export function crumbs(path, linkTo) {
  const names = path.split('/').filter(Boolean)
  const all = el('nav', { className: 'crumbs', ariaLabel: 'Ancestors' }, el('a', { href: linkTo('/'), ariaLabel: 'The root' }, '/'))
  names.forEach((name, i) => {
    if (i > 0) all.append(el('span', { className: 'soft' }, '/'))
    const last = i === names.length - 1
    all.append(last ? el('b', {}, stored(name)) : el('a', { href: linkTo('/' + names.slice(0, i + 1).join('/')) }, stored(name)))
  })
  return all
}

// asks opens a dialog, and calls then with its form when it was agreed to.
export function asks(id, then) {
  const dialog = document.getElementById(id)
  dialog.returnValue = ''
  dialog.onclose = () => {
    const form = dialog.querySelector('form')
    if (dialog.returnValue === 'ok') then(form)
    form.reset()
  }
  dialog.showModal()
  return dialog
}

// reload shows the current view again.
export const reload = () => dispatchEvent(new HashChangeEvent('hashchange'))
