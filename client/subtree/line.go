package subtree

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
)

// line is the JSON of a node or a mark.
type line struct {
	Path    string   `json:"path"`
	Text    *string  `json:"text"`
	Bytes   []byte   `json:"bytes"`
	ACL     []string `json:"acl"`
	Counter *int64   `json:"counter"`
	TTLMs   int64    `json:"ttl_ms"`

	Export *string `json:"export"`
	Origin *string `json:"origin"`
}

func (l *line) node() Node {
	return Node{Path: l.Path, Text: l.Text, Bytes: l.Bytes, ACL: l.ACL, Counter: l.Counter, TTLMs: l.TTLMs}
}

const quotedText = "text in quotation marks"

// fieldForms says what each field must be.
var fieldForms = map[string]string{
	"path":    quotedText + `, as in "path":"/name"`,
	"text":    quotedText + `, as in "text":"8"`,
	"bytes":   `base64 in quotation marks, as in "bytes":"/w=="`,
	"acl":     `a list of entries, as in "acl":["world:anyone:r"]`,
	"counter": `a whole number, as in "counter":42`,
	"ttl_ms":  `a whole number of milliseconds, as in "ttl_ms":60000`,
	"export":  quotedText,
	"origin":  quotedText,
}

// explainJSON says what is wrong with a line that cannot be decoded. The decoder's own text could quote a secret value.
func explainJSON(err error) error {
	const format = `each line must look like {"path":"/name","text":"value"}`
	meaning, isMeaning := errors.AsType[*json.SemanticError](err)
	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return unusableError("the input ends in the middle of this line; it was cut off, or a quote or a brace is missing")
	case isSyntax && errors.Is(err, jsontext.ErrDuplicateName):
		return unusableError(fmt.Sprintf("it has the field %q twice; remove one", fieldAt(syntax.JSONPointer)))
	case isSyntax:
		return fmt.Errorf("%w: %w; %s", ErrInput, syntax.Err, format)
	case !isMeaning: // the decoder puts its own name before an error of the reader
		return fmt.Errorf("%w: %w", ErrInput, cmp.Or(errors.Unwrap(err), err))
	case errors.Is(err, json.ErrUnknownName):
		return fmt.Errorf("%w: unknown field %q; %s", ErrInput, meaning.JSONPointer.LastToken(), format)
	case meaning.JSONPointer == "":
		return fmt.Errorf("%w: it is not a JSON object; %s", ErrInput, format)
	}
	name := fieldAt(meaning.JSONPointer)
	return unusableError(fmt.Sprintf("%q must be %s", name, fieldForms[name]))
}

// fieldAt returns the field of a line that a pointer leads into.
func fieldAt(p jsontext.Pointer) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(string(p), "/"), "/")
	return strings.ToLower(name)
}
