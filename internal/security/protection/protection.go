// Package protection keeps a forgotten setting from opening a server (design note "A forgotten setting opens nothing").
//
// Contract.
//
//   - A protection becomes due when the server enforces it, or when its leader announces it while the server has no data.
//   - It stays due until the settings turn it off explicitly. Omitting its setting is not enough.
//   - A server serves no clients while it lacks a protection that is due.
//   - The due protections are in one file of the data directory. They are never part of the replicated state.
package protection

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
)

// Set is a set of protections. Hellos carry these bits.
type Set uint8

// The protections.
const (
	Logins Set = 1 << iota // clients must log in
	Rules                  // access rules are in force

	All = Logins | Rules
)

// File lists the due protections of a data directory, one in each line. It does not exist if none is due.
const File = "enforced"

// descriptions has the name of each protection, which is also its line in File, and its setting in each Source.
var descriptions = []struct {
	protection Set
	name       string
	settings   map[Source]setting
}{
	{Logins, "required logins", map[Source]setting{
		TOML:           {"enforce_auth", "'enforce_auth = []'"},
		ZooCfg:         {"sessionRequireClientSASLAuth or enforce.auth.enabled", "'enforce.auth.enabled=false'"},
		OfficialImage:  {"sessionRequireClientSASLAuth or enforce.auth.enabled in ZOO_CFG_EXTRA", "'enforce.auth.enabled=false' in ZOO_CFG_EXTRA"},
		BitnamiImage:   {"ZOO_ENABLE_AUTH=yes", "the variable 'ZOO_CFG_enforce_auth_enabled=false'"},
		ConfluentImage: {"ZOOKEEPER_ENFORCE_AUTH_ENABLED=true", "the variable 'ZOOKEEPER_ENFORCE_AUTH_ENABLED=false'"},
	}},
	// An empty variable counts as absent, so two images need a Java option to turn the rules off.
	{Rules, "access rules", map[Source]setting{
		TOML:           {"access_file", `'access_file = ""'`},
		ZooCfg:         {"accessFile", "'accessFile='"},
		OfficialImage:  {"accessFile in ZOO_CFG_EXTRA", "'accessFile=' in ZOO_CFG_EXTRA"},
		BitnamiImage:   {"ZOO_CFG_accessFile", "'-Dzookeeper.accessFile=' in JVMFLAGS"},
		ConfluentImage: {"ZOOKEEPER_ACCESS_FILE", "'-Dzookeeper.accessFile=' in KAFKA_OPTS"},
	}},
}

// setting says what to set for a protection, and what to write to turn it off.
type setting struct{ on, off string }

// Stored returns the protections that are due in a data directory. If the file is damaged, all of them are.
func Stored(dir string) (Set, error) {
	text, err := os.ReadFile(filepath.Join(dir, File))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("data directory: %w", err)
	}
	var due Set
	for _, d := range descriptions {
		if strings.Contains(string(text), d.name) {
			due |= d.protection
		}
	}
	if due == 0 {
		return All, nil
	}
	return due, nil
}

func store(dir string, due Set) error {
	file := filepath.Join(dir, File)
	if due == 0 {
		return atomicfile.Remove(file)
	}
	var text []byte
	for _, d := range descriptions {
		if due&d.protection != 0 {
			text = fmt.Appendln(text, d.name)
		}
	}
	return atomicfile.WriteFile(file, text, 0o644)
}

// Source is where a server's settings come from, which decides how advice spells them.
type Source int

// The sources.
const (
	TOML Source = iota
	ZooCfg
	NoFile
	OfficialImage // the variables of a container
	BitnamiImage
	ConfluentImage
)

// Explain says which protections the settings omit, and what to write. It returns "" for the empty set.
func (s Source) Explain(omitted Set) string {
	where := ""
	if s == NoFile {
		s, where = TOML, " in a file that --config names"
	}
	var names, keys, lines []string
	for _, d := range descriptions {
		if omitted&d.protection == 0 {
			continue
		}
		names, keys, lines = append(names, d.name), append(keys, d.settings[s].on), append(lines, d.settings[s].off)
	}
	if names == nil {
		return ""
	}
	return fmt.Sprintf("the settings omit the %s that have protected this data; set %s%s, and restart the server; "+
		"to turn them off on purpose, write %s",
		strings.Join(names, " and "), strings.Join(keys, " and "), where, strings.Join(lines, " and "))
}
