package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"sync"

	"go.yaml.in/yaml/v3"
)

// needsQuotes matches strings that must be quoted, although the YAML encoder would not quote them. A YAML 1.1 reader
// would take some for booleans, base-60 numbers or special keys. Others have blanks or control characters that a block
// scalar would lose. The pattern also matches Unicode's bidirectional marks, because only a quoted string can escape
// them.
var needsQuotes = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^((?i:y|yes|n|no|on|off)|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?|=|<<)$|^\s|[\x00-\t\v-\x1f\x7f-\x9f\x{61c}\x{200e}\x{200f}\x{2028}-\x{202e}\x{2066}-\x{2069}]`)
})

// toYAML converts one JSON value to a YAML document with the keys in the same order. It does not read the JSON with the
// YAML parser, because that parser refuses or changes characters that JSON allows.
func toYAML(text []byte) ([]byte, error) {
	document := bytes.NewBufferString("---\n")
	err := writeYAML(document, text, "", "")
	return document.Bytes(), err
}

// pieceBytesMax is the size of JSON above which a list or an object is encoded one element at a time. The YAML encoder
// keeps a hundred times the size of its document in memory.
const pieceBytesMax = 4 << 10

// writeYAML writes a JSON value. Its first line begins with the argument 'lead', and the others with 'indent'.
func writeYAML(out *bytes.Buffer, text []byte, lead, indent string) error {
	if !isLarge(text) {
		return writePiece(out, text, lead, indent)
	}
	elements := json.NewDecoder(bytes.NewReader(text))
	if _, err := elements.Token(); err != nil { // the opening bracket
		return err
	}
	write := writeItem
	if text[0] == '{' {
		write = writeField
	}
	for ; elements.More(); lead = indent {
		if err := write(out, elements, lead, indent); err != nil {
			return err
		}
	}
	return nil
}

func isLarge(text []byte) bool { return len(text) > pieceBytesMax && text[0] != '"' }

// writeItem writes the next item of a list.
func writeItem(out *bytes.Buffer, items *json.Decoder, lead, indent string) error {
	var item json.RawMessage
	if err := items.Decode(&item); err != nil {
		return err
	}
	if isLarge(item) {
		return writeYAML(out, item, lead+"- ", indent+"  ")
	}
	return writePiece(out, fmt.Appendf(nil, "[%s]", item), lead, indent)
}

// writeField writes the next key of an object, and its value.
func writeField(out *bytes.Buffer, fields *json.Decoder, lead, indent string) error {
	key, err := fields.Token()
	if err != nil {
		return err
	}
	var value json.RawMessage
	if err := fields.Decode(&value); err != nil {
		return err
	}
	quotedKey, _ := json.Marshal(key) // it is a string
	if !isLarge(value) {
		return writePiece(out, fmt.Appendf(nil, "{%s:%s}", quotedKey, value), lead, indent)
	}
	// Let the encoder write the key with a placeholder, and replace that.
	if err := writePiece(out, fmt.Appendf(nil, "{%s:0}", quotedKey), lead, indent); err != nil {
		return err
	}
	out.Truncate(out.Len() - len(" 0\n"))
	return writeYAML(out, value, "\n"+indent+"  ", indent+"  ")
}

// writePiece is writeYAML for a value that the encoder gets as a whole.
func writePiece(out *bytes.Buffer, text []byte, lead, indent string) error {
	tokens := json.NewDecoder(bytes.NewReader(text))
	tokens.UseNumber()
	root, err := yamlNode(tokens)
	if err != nil {
		return err
	}
	var piece bytes.Buffer
	encoder := yaml.NewEncoder(&piece)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(root), encoder.Close()); err != nil {
		return err
	}
	for line := range bytes.Lines(piece.Bytes()) {
		if len(line) > 1 { // the empty lines of a text are not indented
			out.WriteString(lead)
		}
		out.Write(line)
		lead = indent
	}
	return nil
}

func yamlNode(tokens *json.Decoder) (*yaml.Node, error) {
	token, err := tokens.Token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode}
	switch value := token.(type) {
	case json.Delim:
		n.Kind = yaml.SequenceNode
		if value == '{' {
			n.Kind = yaml.MappingNode
		}
		for tokens.More() {
			child, err := yamlNode(tokens)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = tokens.Token() // the closing bracket
	case string:
		n.Tag, n.Value = "!!str", value
		if needsQuotes().MatchString(value) {
			n.Style = yaml.DoubleQuotedStyle
		}
	case nil:
		n.Value = "null"
	default: // a number or a boolean
		n.Value = fmt.Sprint(value)
	}
	return n, err
}
