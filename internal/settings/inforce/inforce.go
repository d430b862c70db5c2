// Package inforce describes the settings with which a server runs, and compares those of several servers.
//
// Secrets are compared without being shown. A server seals its settings before it gives them to another one, and the
// result of a comparison has neither a secret nor a hash of one.
package inforce

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

// Setting is one setting of one server.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"` // as in TOML, but without secrets, and shortened if it is long
	// Hidden is the whole value if Value leaves something out, and otherwise empty. It may be a secret, until Seal replaces it.
	Hidden string `json:"hidden,omitempty"`
	// Automatic is the value in force, if the server has derived another one than Value. It is not compared, because machines differ.
	Automatic string `json:"automatic,omitempty"`
}

// Seal replaces each hidden value by a hash. The nonce is new for each comparison, so that no hash recurs.
func Seal(settings []Setting, nonce string) []Setting {
	sealed := slices.Clone(settings)
	for i, s := range sealed {
		if s.Hidden != "" {
			mac := hmac.New(sha256.New, []byte(nonce))
			mac.Write([]byte(s.Key + "=" + s.Hidden))
			sealed[i].Hidden = fmt.Sprintf("%.8x", mac.Sum(nil))
		}
	}
	return sealed
}

// Row is one setting of all servers.
type Row struct {
	Key     string  `json:"key"`
	Differs bool    `json:"differs"`
	Values  []Value `json:"values"`
	// Automatic has the derived values by server; see Setting.
	Automatic map[uint32]string `json:"automatic,omitempty"`
}

// Value names the servers that have the same value. Two values with the same Text differ in what it leaves out.
type Value struct {
	Text    string   `json:"value"`
	Servers []uint32 `json:"servers"`
}

// Absent is the Text for a server that lacks a setting which another one has.
const Absent = "(none)"

// Compare takes the sealed settings by the numbers of the servers. It returns a row for each key, in alphabetical order.
func Compare(servers map[uint32][]Setting) (rows []Row) {
	byKey := map[string]map[uint32]Setting{}
	for number, settings := range servers {
		for _, s := range settings {
			if byKey[s.Key] == nil {
				byKey[s.Key] = map[uint32]Setting{}
			}
			byKey[s.Key][number] = s
		}
	}
	numbers := slices.Sorted(maps.Keys(servers))
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		var values []Value
		var distinct []Setting // one for each of the values
		var automatic map[uint32]string
		for _, number := range numbers {
			s, has := byKey[key][number]
			if !has {
				s.Value = Absent
			}
			if s.Automatic != "" {
				if automatic == nil {
					automatic = map[uint32]string{}
				}
				automatic[number], s.Automatic = s.Automatic, ""
			}
			if i := slices.Index(distinct, s); i >= 0 {
				values[i].Servers = append(values[i].Servers, number)
				continue
			}
			distinct = append(distinct, s)
			values = append(values, Value{s.Value, []uint32{number}})
		}
		rows = append(rows, Row{key, len(values) > 1, values, automatic})
	}
	return rows
}
