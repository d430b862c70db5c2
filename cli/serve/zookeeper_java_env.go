package serve

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

// useScriptsBesideLink makes the server read the java.env of the link's installation, as ZooKeeper does for a zoo.cfg in another
// directory. Earlier versions read the one beside that zoo.cfg, so that one still counts if it has settings.
func useScriptsBesideLink(zoocfg string, stderr io.Writer) error {
	beside := zkscripts.BesideLink()
	if beside == "" {
		return nil
	}
	theirs, err := config.JavaSettings(filepath.Join(beside, filepath.Base(zoocfg)))
	if err != nil {
		return err
	}
	without, _ := config.JavaSettings(filepath.Join(beside, "no such directory", filepath.Base(zoocfg))) // the environment alone
	if maps.Equal(theirs, without) {
		return nil
	}
	ours, err := config.JavaSettings(zoocfg)
	if err != nil { // the file may ask for a login
		return err
	}
	if maps.Equal(ours, without) || maps.Equal(ours, theirs) {
		return os.Setenv("ZOOCFGDIR", beside)
	}
	conflict := fmt.Sprintf("java.env or zookeeper-env.sh has settings both in %s and in %s", beside, filepath.Dir(zoocfg))
	if waivesCertificates(ours, theirs) {
		return fmt.Errorf("%s, so name the directory with --config: only %s requires a certificate", conflict, beside)
	}
	if mentionsLogins(theirs) {
		if err := checkLoginsKept(zoocfg, beside); err != nil {
			return fmt.Errorf("%s, so name the directory with --config: %w", conflict, err)
		}
	}
	_, _ = fmt.Fprintf(stderr, "warning: %s; using the second, unlike ZooKeeper; name the directory with --config\n", conflict)
	return nil
}

// waivesCertificates reports whether only theirs require a certificate of clients or of other servers. Without an option, it is required.
func waivesCertificates(ours, theirs map[string]string) bool {
	for _, key := range []string{"-Dzookeeper.ssl.clientAuth", "-Dzookeeper.ssl.quorum.clientAuth"} {
		if strings.EqualFold(theirs[key], "need") && ours[key] != "" && !strings.EqualFold(ours[key], "need") {
			return true
		}
	}
	return false
}

// mentionsLogins reports whether Java's options have a say in which logins are mandatory.
func mentionsLogins(options map[string]string) bool {
	for key := range options {
		if key == "-Dzookeeper.sessionRequireClientSASLAuth" || strings.HasPrefix(key, "-Dzookeeper.enforce.auth.") {
			return true
		}
	}
	return false
}

// checkLoginsKept returns an error if the java.env beside a zoo.cfg accepts a kind of client that the one in another directory refuses.
func checkLoginsKept(zoocfg, other string) error {
	theirs, err := requiredLogins(zoocfg, other)
	if err != nil || len(theirs) == 0 {
		return err
	}
	ours, err := requiredLogins(zoocfg, filepath.Dir(zoocfg))
	if err != nil {
		return err
	}
	isAdded := func(scheme string) bool { return !slices.Contains(theirs, scheme) }
	if len(ours) == 0 || slices.ContainsFunc(ours, isAdded) {
		return fmt.Errorf("only %s requires a login with %s", other, strings.Join(theirs, " or "))
	}
	return nil
}

// requiredLogins returns the schemes of which a client needs one, if the server reads the java.env in dir. ZOOCFGDIR must not be set.
func requiredLogins(zoocfg, dir string) ([]string, error) {
	_ = os.Setenv("ZOOCFGDIR", dir) // the name is valid
	defer func() { _ = os.Unsetenv("ZOOCFGDIR") }()
	p, err := server.Resolve(server.Flags{ZooCfg: zoocfg})
	if err != nil {
		return nil, err
	}
	return p.Config.EnforceAuth, nil
}
