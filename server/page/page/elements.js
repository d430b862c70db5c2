// Making elements, and the line above the views that says what went wrong.

// el makes an element with properties and children, which are elements or text.
export function el(name, properties, ...children) {
  const e = Object.assign(document.createElement(name), properties)
  e.append(...children.filter(c => c !== null))
  return e
}

const bar = document.getElementById('trouble')

export function trouble(text) {
  bar.textContent = text
  bar.hidden = !text
}

// table has a heading for each cell, which phones show beside it.
export function table(rows) {
  return el('table', {}, el('thead', {}, el('tr', {}, ...(rows[0] ?? []).map(([name]) => el('th', {}, name)))),
    el('tbody', {}, ...rows.map(cells => el('tr', {}, ...cells.map(([name, value]) => {
      const cell = el('td', {}, value)
      cell.dataset.name = name
      return cell
    })))))
}
