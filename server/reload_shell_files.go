package server

import (
	"bytes"
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/settings/reload"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
)

// shellFiles are the files, such as java.env, that zkServer.sh has run before it started this server. A reload does not
// run them again, because they are programs, and the server may have other rights than the script had.
type shellFiles struct {
	input input
	// texts has their contents at the start, by path. A file that was missing has nil. The map is empty if no file was run.
	texts map[string][]byte
}

func readShellFiles(in input) shellFiles {
	files := shellFiles{input: in}
	if in.origin.Launch.Sourced {
		files.texts = zkscripts.ReadShellFiles(in.origin.Launch.Variables["ZOOBINDIR"], files.directory())
	}
	return files
}

func (s shellFiles) directory() string {
	return cmp.Or(s.input.origin.Launch.Variables["ZOOCFGDIR"], filepath.Dir(s.input.flags.ZooCfg))
}

// reportEditsSinceStart adds to the result of a reload what it has not applied. It fails the reload unless the changed files are known
// to leave the logins as they are.
func (s shellFiles) reportEditsSinceStart(result *reload.Result, left *unappliedChanges) {
	now := readShellFiles(s.input)
	var changed []string
	for _, path := range slices.Sorted(maps.Keys(s.texts)) {
		if s.texts[path] != nil {
			result.NotRun = append(result.NotRun, filepath.Base(path))
		}
		if !bytes.Equal(s.texts[path], now.texts[path]) {
			changed = append(changed, filepath.Base(path))
		}
	}
	left.RestartPending = append(left.RestartPending, changed...)
	if len(changed) == 0 || s.haveSameLogins(now) {
		return
	}
	left.Stale = append(left.Stale, changed...)
	failReload(result, "until a restart, the server keeps the users and passwords of the old "+strings.Join(changed, ", ")+
		", because a reload does not run shell files")
}

// haveSameLogins reports whether both versions can be parsed, and give the same logins.
func (s shellFiles) haveSameLogins(other shellFiles) bool {
	for path, text := range s.texts {
		if filepath.Base(path) == "zkEnv.sh" && !bytes.Equal(text, other.texts[path]) {
			return false // the parser does not evaluate that file
		}
	}
	before, errBefore := s.parse()
	after, errAfter := other.parse()
	return errBefore == nil && errAfter == nil && !slices.ContainsFunc(config.Changed(before, after), concernsLogins)
}

// parse returns the settings with this version of the shell files, as far as they can be read without running them.
func (s shellFiles) parse() (*config.Config, error) {
	in := s.input
	variables := zkscripts.Installation{Bin: in.origin.Launch.Variables["ZOOBINDIR"]}.Variables()
	variables["ZOOCFGDIR"] = s.directory()
	in.origin.Launch = config.Launch{Variables: variables, ShellTexts: s.texts}
	p, err := in.resolve()
	return p.Config, err
}

// loginPrefixes begin the keys, besides reload.PolicyKeys, that decide who gets in.
var loginPrefixes = []string{"sasl.", "x509.", "digest_", "enforce_auth", "skip_acl", "quorum.auth.", "tls.", "server_tls."}

func concernsLogins(key string) bool {
	return slices.Contains(reload.PolicyKeys, key) ||
		slices.ContainsFunc(loginPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}
