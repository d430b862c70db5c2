// The forms in which the data of a node is shown. None of them changes a value.
import { el, stored } from './elements.js'

// jsonTokens matches the strings, other values and punctuation of JSON, as they are written.
const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s"{}[\],:]+|[{}[\],:]/g

export const fromBase64 = data => Uint8Array.from(atob(data ?? ''), c => c.charCodeAt(0))

// asText returns null unless the bytes are text.
export function asText(bytes) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    return /[\0-\x08\x0e-\x1f]/.test(text) ? null : text
  } catch {
    return null
  }
}

const dumpMax = 16384

// formsOf returns the functions that show data, by name, the most telling first.
export function formsOf(bytes) {
  const forms = {}
  const text = asText(bytes)
  if (text !== null) {
    try {
      const value = JSON.parse(text)
      if (value !== null && typeof value === 'object') forms.JSON = () => indented(text)
    } catch { /* it is other text */ }
    forms.text = () => text
  }
  if (bytes.length > dumpMax) {
    forms['hex, beginning'] = () => `${dump(bytes.subarray(0, dumpMax))}\nand ${(bytes.length - dumpMax).toLocaleString()} bytes more`
  }
  forms.hex = () => dump(bytes)
  return forms
}

const indentMax = 40

// indented changes only the white space of JSON. Parsing and writing it would round numbers and reorder keys.
function indented(text) {
  let depth = 0
  const line = () => '\n' + '  '.repeat(Math.min(depth, indentMax))
  return text.match(jsonTokens).map((token, i, all) => {
    switch (token) {
      case '{': case '[': depth++; return '}]'.includes(all[i + 1]) ? token : token + line()
      case '}': case ']': depth--; return '{['.includes(all[i - 1]) ? token : line() + token
      case ',': return token + line()
      case ':': return ': '
      default: return token
    }
  }).join('')
}

// Longer JSON has no colours, because so many elements would make the page slow.
const colouredMax = 20000

// coloured shows indented JSON with a class for each kind of token.
export function coloured(text) {
  if (text.length > colouredMax) return stored(text)
  const parts = text.split(new RegExp(`(${jsonTokens.source})`)) // white space and tokens take turns
  const kindOf = (token, next) => next === ':' ? 'key' : token.startsWith('"') ? 'string' : 'literal'
  return el('span', { className: 'mono json' },
    ...parts.map((part, i) => i % 2 && !'{}[],:'.includes(part) ? el('span', { className: kindOf(part, parts[i + 2]) }, part) : part))
}

export function dump(bytes) {
  const width = matchMedia('(max-width: 66rem)').matches ? 8 : 16
  const lines = []
  for (let i = 0; i < bytes.length; i += width) {
    const part = [...bytes.subarray(i, i + width)]
    lines.push(i.toString(16).padStart(6, '0') + '  ' + part.map(b => b.toString(16).padStart(2, '0')).join(' ').padEnd(3 * width + 1) +
      part.map(b => b >= 32 && b < 127 ? String.fromCharCode(b) : '.').join(''))
  }
  return lines.join('\n')
}
