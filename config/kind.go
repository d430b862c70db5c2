package config

import "regexp"

// kinds are the files that this package reads, with the flags that name them.
var kinds = []struct {
	flag, name string
	matches    func(text []byte) bool
}{
	{"--nodes", "a node table", func(text []byte) bool {
		t, _ := parseTable("", text)
		return t != nil
	}},
	{"--zoocfg", "a zoo.cfg", regexp.MustCompile(`(?m)^\s*(tickTime|dataDir|clientPort|server\.\d+)\s*=`).Match},
	{"--config", "a file with settings", func(text []byte) bool {
		lines := keyLines(text)
		for _, s := range Defaults().settings() {
			if lines[s.key] > 0 {
				return true
			}
		}
		return false
	}},
}

// orOtherKind checks whether a file with problems was passed to the wrong flag, such as a zoo.cfg to --nodes. If so, it
// replaces the problems with a single one that names the right flag.
func orOtherKind(problems error, file string, text []byte, flag string) error {
	var other error
	for _, k := range kinds {
		switch {
		case problems == nil || !k.matches(text):
		case k.flag == flag:
			return problems
		default:
			other = Problems{{File: file, What: "this is " + k.name, Fix: "use " + k.flag + " for it"}}
		}
	}
	if other != nil {
		return other
	}
	return problems
}
