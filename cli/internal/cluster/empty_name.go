package cluster

import (
	"cmp"
	"os"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/internal/settings/envvars"
)

// NamedByFlags reports whether --server or --cluster has a value.
func (f *Flags) NamedByFlags() bool { return f.server != "" || f.name != "" }

// EmptyName returns an error if an unset variable may have chosen the cluster that Find returns for this address,
// or the password with which it logs in.
// Package flagcheck finds the flags that are empty as a whole.
func (f *Flags) EmptyName(address string) error {
	p, err := f.namedProfile()
	if err != nil {
		return err
	}
	return f.emptyName(address, p)
}

func (f *Flags) emptyName(address string, p profile) error {
	// A password in clusters.toml does not come from a variable, so there it may be empty.
	if auth := cmp.Or(f.auth, p.Auth, envvars.Read().Auth); auth != p.Auth && hasEmptyPassword(auth) {
		return flagcheck.Empty("the password in --auth or $ZABKEEPER_AUTH")
	}
	if strings.HasPrefix(address, "/") {
		return cmp.Or(flagcheck.EmptyInPath(address), f.emptyName("", p))
	}
	given := cmp.Or(address, f.server, p.Servers, envvars.Read().Servers)
	if given == "" {
		if _, isSet := os.LookupEnv("ZABKEEPER_SERVERS"); isSet {
			return flagcheck.Empty("$ZABKEEPER_SERVERS")
		}
		return nil
	}
	if hosts, chroot := connectstring.Split(given); chroot == "/" && f.AcceptsRootChroot {
		given = hosts
	}
	return flagcheck.EmptyInAddress(given)
}

// EmptyNameInPath returns an error if the subtree that Find returns for this address has an empty name in its path.
// HOST:PORT/ counts as one, unless acceptsRoot is set.
func (f *Flags) EmptyNameInPath(address string, acceptsRoot bool) error {
	if strings.HasPrefix(address, "/") {
		return cmp.Or(flagcheck.EmptyInPath(address), f.EmptyNameInPath("", acceptsRoot))
	}
	p, err := f.namedProfile()
	if err != nil {
		return nil // Find reports it
	}
	given := cmp.Or(address, f.server, p.Servers, envvars.Read().Servers)
	_, chroot := connectstring.Split(given)
	if chroot == "/" && !acceptsRoot { // the root needs no slash after the servers, so a name is missing
		return flagcheck.EmptyInPath(given)
	}
	return flagcheck.EmptyInPath(cmp.Or(chroot, "/"))
}

func hasEmptyPassword(auth string) bool {
	parts := strings.Split(auth, ":")
	return len(parts) == 3 && (parts[0] == "digest" || parts[0] == "sasl") && parts[2] == ""
}
