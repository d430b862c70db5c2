// Package textfile reads text as editors, Windows and spreadsheets save it: with a byte order mark, in UTF-16, and with
// any line ends. All files that people write are read through it. Data that belongs to users, such as that of
// 'set --file', is not.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// byteOrderMark is U+FEFF in UTF-8.
const byteOrderMark = "\xef\xbb\xbf"

// Read returns the decoded content of a file of at most BytesMax.
func Read(path string) ([]byte, error) {
	b, err := ReadBytes(path, BytesMax)
	return Decode(b), err
}

// Decode returns text in UTF-8, without a byte order mark, and with its line ends converted to "\n". Bytes that are
// neither UTF-8 nor UTF-16 are not converted.
func Decode(b []byte) []byte {
	if order, is := utf16(b); is {
		if text, _, err := transform.Bytes(unicode.UTF16(order, unicode.UseBOM).NewDecoder(), b); err == nil {
			b = text
		}
	}
	b = bytes.ReplaceAll(bytes.TrimPrefix(b, []byte(byteOrderMark)), []byte("\r\n"), []byte("\n"))
	// A text without any newline may be from an old Mac, which ended lines with a carriage return.
	if !bytes.ContainsRune(b, '\n') {
		b = bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))
	}
	return b
}

// utf16 reports whether text is in UTF-16. If there is no byte order mark, a leading ASCII character shows the byte order.
func utf16(b []byte) (order unicode.Endianness, is bool) {
	if len(b) < 2 {
		return unicode.BigEndian, false
	}
	switch {
	case b[0] == 0xFF && b[1] == 0xFE, b[0] != 0 && b[1] == 0:
		return unicode.LittleEndian, true
	case b[0] == 0xFE && b[1] == 0xFF, b[0] == 0 && b[1] != 0:
		return unicode.BigEndian, true
	}
	return unicode.BigEndian, false
}

// NewReader decodes a stream to UTF-8 without a byte order mark. It keeps line ends; see Lines. NewReader waits only
// for the first character, because a person may be typing the input.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	first, _ := in.Peek(1) // Read reports the error
	if len(first) == 0 || first[0] == '\n' {
		return in
	}
	first, _ = in.Peek(2)
	if order, is := utf16(first); is {
		return transform.NewReader(in, unicode.UTF16(order, unicode.UseBOM).NewDecoder())
	}
	if bytes.HasPrefix([]byte(byteOrderMark), first) {
		if first, _ = in.Peek(len(byteOrderMark)); string(first) == byteOrderMark {
			_, _ = in.Discard(len(byteOrderMark))
		}
	}
	return in
}

// ErrEncoding is returned by a stream in another encoding, such as that of older programs on Windows.
var ErrEncoding = errors.New("the text is not in UTF-8; save the file again as UTF-8")

// NewStrictReader is NewReader, but fails with ErrEncoding instead of returning bytes that are not UTF-8.
func NewStrictReader(r io.Reader) io.Reader {
	return strict{transform.NewReader(NewReader(r), encoding.UTF8Validator)}
}

type strict struct{ io.Reader }

func (s strict) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = ErrEncoding
	}
	return n, err
}

// Lines returns a function that splits a stream into lines for a bufio.Scanner. If the stream has no newlines at all,
// carriage returns end its lines.
func Lines() bufio.SplitFunc {
	onlyCR := true // no newline so far
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if i := bytes.IndexByte(data, '\n'); i >= 0 {
			onlyCR = false
		} else if i := bytes.IndexByte(data, '\r'); atEOF && onlyCR && i >= 0 {
			return i + 1, data[:i], nil
		}
		return bufio.ScanLines(data, atEOF)
	}
}

// Oddity names the first character that looks like another one, as in text from web pages and word processors. It
// returns "" if there is none.
func Oddity(text string) string {
	for _, r := range text {
		switch r {
		case '\u00a0', '\u2007', '\u202f':
			return "a no-break space instead of an ordinary one"
		case '\u200b', '\u200c', '\u200d', '\u2060', '\ufeff':
			return "an invisible character"
		case '“', '”', '„', '‘', '’', '‚', '«', '»':
			return `a typographic quotation mark instead of " or '`
		case '–', '—', '−':
			return "a typographic dash instead of -"
		}
	}
	return ""
}
