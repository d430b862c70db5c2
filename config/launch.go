package config

import (
	"fmt"
	"io/fs"
	"os"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
)

// Launch is what a start script hands to a server with a zoo.cfg, besides that file. The zero value stands for no script: Java's
// options then come from this process's environment, and from the shell files beside the zoo.cfg, which are read but not run.
type Launch struct {
	// Variables replace those of this process. ZOOCFGDIR names the directory with the shell files.
	Variables map[string]string
	// Sourced is set if a shell has already run those files. Variables is then complete, and the files are not read.
	Sourced bool
	// Lenient skips options that cannot be evaluated, instead of returning an error. It is for comparing the
	// results of JavaSettings, and not for starting a server.
	Lenient bool
	// Staged has files that are about to be installed, for a check; nil for none.
	Staged *staging.Folder `json:"-"`
	// TextOnly is for a check; see Config.TextOnly.
	TextOnly bool `json:"-"`
	// ShellTexts replace the contents of shell files, by path, so that an earlier version of them can be parsed. A nil
	// text stands for a missing file.
	ShellTexts map[string][]byte `json:"-"`
}

func (l Launch) lookUp(name string) (string, bool) {
	if value, set := l.Variables[name]; set || l.Sourced {
		return value, set
	}
	return os.LookupEnv(name)
}

func (l Launch) read(path string) ([]byte, error) {
	text, isReplaced := l.ShellTexts[path]
	switch {
	case !isReplaced:
		return stagedReader(l.Staged)(path)
	case text == nil:
		return nil, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
	}
	return textfile.Decode(text), nil
}

func (l Launch) java(zoocfg string) *javaEnvironment {
	return &javaEnvironment{
		zoocfg:       zoocfg,
		read:         l.read,
		staged:       l.Staged,
		lookUp:       l.lookUp,
		withoutFiles: l.Sourced,
		lenient:      l.Lenient,
	}
}

// DataDirectory returns the dataDir of a zoo.cfg as it is written, whatever else is wrong with the settings.
func DataDirectory(zoocfg string) (dir string, err error) {
	text, err := readFile(zoocfg)
	if err != nil {
		return "", err
	}
	for _, p := range parseProperties(text) {
		if p.key == "dataDir" || p.key == flagPrefix+"dataDir" && dir == "" {
			dir = p.value
		}
	}
	if dir == "" {
		return "", fmt.Errorf("%s has no dataDir", zoocfg)
	}
	return dir, nil
}

// ClientAddress returns where the server of a zoo.cfg listens for clients, whatever else is wrong with the settings, or
// "" if that is unknown. It treats files that it cannot read as missing. LoadZooCfg explains the argument 'hosts'.
func ClientAddress(zoocfg string, hosts ...string) (address string, onlyTLS bool) {
	text, err := readFile(zoocfg)
	if err != nil {
		return "", false
	}
	read := func(file string) ([]byte, error) {
		locate(zoocfg, []*string{&file})
		if text, err := readFile(file); err == nil {
			return text, nil
		}
		return nil, fs.ErrNotExist
	}
	z := newZooCfg(zoocfg)
	z.hosts = hosts
	// Ignore the results. The parser continues after a mistake, so it still finds the address.
	_, _, _, _ = z.parse(text, read, nil)
	return z.config.ClientAddress, z.config.TLS.Required
}
