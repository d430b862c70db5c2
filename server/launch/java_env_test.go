//go:build unix

package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
)

// TestScriptsForANamedFile: with a path on its command line, the link drops no login, and refuses no option that does no harm.
func TestScriptsForANamedFile(t *testing.T) {
	const (
		login      = "-Dzookeeper.sessionRequireClientSASLAuth=true"
		enforce    = "JVMFLAGS='-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes='"
		clientAuth = "JVMFLAGS=-Dzookeeper.ssl.clientAuth="
		password   = "-Djavax.net.ssl.trustStorePassword=$(cat password)"
		other      = "JVMFLAGS=-Djute.maxbuffer=4000000"
	)
	for _, test := range []struct {
		besideLink, besideFile, zoocfg, refusal string
		usesOwn                                 bool // the file beside the zoo.cfg, as 0.4.0 does
	}{
		{besideLink: "JVMFLAGS=" + password},
		{besideLink: other + "\nKAFKA_OPTS=" + login},
		{besideLink: other, besideFile: "JVMFLAGS=" + login + "\nSERVER_JVMFLAGS=" + password, usesOwn: true},
		{besideLink: clientAuth + "need", besideFile: other, usesOwn: true},
		{besideLink: clientAuth + "need", besideFile: clientAuth + "none", refusal: "requires a certificate"},
		{besideLink: enforce + "digest,ip", besideFile: enforce + "digest", usesOwn: true},
		{besideLink: enforce + "digest", besideFile: other, zoocfg: "enforce.auth.enabled=true\nenforce.auth.schemes=digest", usesOwn: true},
		{besideLink: enforce + "digest", besideFile: other, refusal: "requires a login with digest"},
		{besideLink: enforce + "digest", besideFile: enforce + "ip", refusal: "requires a login with digest"},
		{besideLink: "JVMFLAGS=" + login, besideFile: other, refusal: "SASL is required"},
		{besideLink: other, besideFile: "JVMFLAGS=" + login + "\nexport JAVA_TOOL_OPTIONS=$(agent)", refusal: "cannot evaluate"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"bin/zkServer.sh": "",
			"conf/java.env":   test.besideLink,
			"own/java.env":    test.besideFile,
			"own/zoo.cfg":     "clientPort=2181\ndataDir=" + dir + "\n" + test.zoocfg,
		} {
			file := filepath.Join(dir, name)
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
			require.NoError(t, os.WriteFile(file, []byte(text), 0o700))
		}
		t.Setenv("ZOOCFGDIR", "")
		inv := &invocation{installation: zkscripts.Installation{Bin: filepath.Join(dir, "bin")}, file: filepath.Join(dir, "own/zoo.cfg")}
		s, err := (&envLoader{invocation: inv}).findStartup()
		warning := strings.Join(s.warnings, "\n")
		if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%+v: got %v", test, err)
		}
		if strings.Contains(warning, "using the second") != test.usesOwn {
			t.Errorf("%+v: got the warning %q", test, warning)
		}
		got := s.launch.Variables["ZOOCFGDIR"]
		if usesOwn := !sameFile(got, filepath.Join(dir, "conf")); err == nil && usesOwn != test.usesOwn {
			t.Errorf("%+v: the server reads the files in %q", test, got)
		}
	}
}
