package subtree

import (
	"cmp"
	"encoding/json"
	"fmt"
)

// line is the JSON of a node or a mark.
type line struct {
	Path    field[string]   `json:"path"`
	Text    field[*string]  `json:"text"`
	Bytes   field[[]byte]   `json:"bytes"`
	ACL     field[[]string] `json:"acl"`
	Counter field[*int64]   `json:"counter"`
	TTLMs   field[int64]    `json:"ttl_ms"`

	Export field[*string] `json:"export"`
	Origin field[*string] `json:"origin"`
}

func (l *line) node() Node {
	return Node{Path: l.Path.value, Text: l.Text.value, Bytes: l.Bytes.value, ACL: l.ACL.value, Counter: l.Counter.value, TTLMs: l.TTLMs.value}
}

// check returns the mistake of the first field that has one.
func (l *line) check() error {
	const text = "text in quotation marks"
	return cmp.Or(
		l.Path.check("path", text+`, as in "path":"/name"`),
		l.Text.check("text", text+`, as in "text":"8"`),
		l.Bytes.check("bytes", `base64 in quotation marks, as in "bytes":"/w=="`),
		l.ACL.check("acl", `a list of entries, as in "acl":["world:anyone:r"]`),
		l.Counter.check("counter", `a whole number, as in "counter":42`),
		l.TTLMs.check("ttl_ms", `a whole number of milliseconds, as in "ttl_ms":60000`),
		l.Export.check("export", text),
		l.Origin.check("origin", text),
	)
}

// field notices if a line has it twice, where package json would keep the last value in silence.
type field[T any] struct {
	value T
	count int
	err   error
}

func (f *field[T]) UnmarshalJSON(data []byte) error {
	f.count++
	f.err = json.Unmarshal(data, &f.value)
	return nil
}

func (f *field[T]) check(name, form string) error {
	if f.count > 1 {
		return unusableError(fmt.Sprintf("it has the field %q twice; remove one", name))
	}
	if f.err != nil { // its text may quote the value
		return unusableError(fmt.Sprintf("%q must be %s", name, form))
	}
	return nil
}
