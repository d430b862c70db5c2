package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// needsQuotes matches strings that must be quoted, although the YAML encoder would not quote them. A YAML 1.1 reader
// would take some for booleans, base-60 numbers or special keys. Others have blanks or control characters that a block
// scalar would lose. The pattern also matches Unicode's bidirectional marks, because only a quoted string can escape
// them.
var needsQuotes = regexp.MustCompile(`^((?i:y|yes|n|no|on|off)|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?|=|<<)$|^\s|[\x00-\t\v-\x1f\x7f-\x9f\x{61c}\x{200e}\x{200f}\x{2028}-\x{202e}\x{2066}-\x{2069}]`)

// toYAML converts one JSON value to a YAML document with the keys in the same order. It does not read the JSON with the
// YAML parser, because that parser refuses or changes characters that JSON allows.
func toYAML(text []byte) ([]byte, error) {
	tokens := json.NewDecoder(bytes.NewReader(text))
	tokens.UseNumber()
	root, err := yamlNode(tokens)
	if err != nil {
		return nil, err
	}
	document := bytes.NewBufferString("---\n")
	lines := yaml.NewEncoder(document)
	lines.SetIndent(2)
	err = errors.Join(lines.Encode(root), lines.Close())
	return document.Bytes(), err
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
		if needsQuotes.MatchString(value) {
			n.Style = yaml.DoubleQuotedStyle
		}
	case nil:
		n.Value = "null"
	default: // a number or a boolean
		n.Value = fmt.Sprint(value)
	}
	return n, err
}
