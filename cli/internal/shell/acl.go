package shell

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

func aclCommands() []*command {
	return []*command{
		{name: "getAcl", args: "PATH", short: "Print a znode's ACL: who may do what",
			examples: []string{"/app"},
			minArgs:  1, maxArgs: 1, paths: 1, flags: statFlag, topLevel: true, readsAhead: true, run: runGetACL,
			long: "For a whole subtree, use 'zabkeeper export PATH', which leaves out ephemeral znodes.\n" +
				"A line without \"acl\" is a znode that is open to everyone, as is world:anyone:cdrwa."},
		{name: "setAcl", args: "PATH SCHEME:ID:PERMS[,...]", short: "Set a znode's ACL: who may do what",
			examples: []string{"/app sasl:anna:cdrwa,world:anyone:r"},
			minArgs:  2, maxArgs: 2, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runSetACL,
			long: "PERMS are letters from cdrwa: create and delete children, read, write, administer.",
			flags: func(f *pflag.FlagSet) {
				statFlag(f)
				versionFlag(f, "ACL")
				recursiveFlag(f, "R", "also set it on everything below the znode")
				f.Bool("whole-tree", false, "confirm that -R is meant for the root")
			}},
		{name: "addauth", args: "SCHEME AUTH", short: "Log in: digest USER:PASSWORD, or sasl USER:PASSWORD",
			examples: []string{"digest anna:secret"},
			minArgs:  1, maxArgs: 2, mutates: true, run: runAddAuth},
		{name: "whoami", short: "Print the identities of this connection",
			examples: []string{""},
			topLevel: true, run: runWhoAmI},
	}
}

func runGetACL(ctx context.Context, sh *shell, in *input) (result, error) {
	acl, stat, err := sh.client.GetACL(ctx, in.args[0])
	var b strings.Builder
	values := []map[string]string{}
	for _, a := range acl {
		fmt.Fprintf(&b, "'%s,'%s\n: %s\n", wording.PrintableLine(a.ID.Scheme), wording.PrintableLine(a.ID.ID), a.Perms)
		values = append(values, map[string]string{"scheme": a.ID.Scheme, "id": a.ID.ID, "perms": a.Perms.String()})
	}
	return withStat(in, b.String(), map[string]any{"path": in.args[0], "acl": values}, stat), err
}

func runSetACL(ctx context.Context, sh *shell, in *input) (result, error) {
	acl, err := client.ParseACL(in.args[1])
	if err != nil {
		return result{}, &usageError{err.Error()}
	}
	if err := sh.checkACL(acl); err != nil {
		return result{}, err
	}
	if in.args[0] == "/" && in.bool("recursive") && !in.bool("whole-tree") && !sh.link.active {
		return result{}, &usageError{"-R / would replace the ACL of every znode; is a variable not set? If you mean it, add --whole-tree"}
	}
	var stat client.Stat
	if in.bool("recursive") {
		stat, err = sh.setACLs(ctx, in.args[0], acl, in.version())
	} else {
		stat, err = sh.client.SetACL(ctx, in.args[0], acl, in.version())
	}
	return withStat(in, "", map[string]any{"path": in.args[0]}, stat), err
}

// checkACL refuses an ACL that has a password in place of its hash. ZooKeeper's shell accepts that, so the link only
// warns, and not in scripts.
func (sh *shell) checkACL(acl []client.ACL) error {
	err := defaultacl.CheckWritten(acl)
	switch {
	case err == nil:
	case !sh.link.active:
		return fmt.Errorf("nothing was changed: %w", err)
	case sh.mode != script:
		printWarnings(sh.Stderr, err.Error())
	}
	return nil
}

func runAddAuth(ctx context.Context, sh *shell, in *input) (result, error) {
	auth, _ := in.arg(1)
	l := login{scheme: in.args[0], auth: auth}
	err := l.addTo(ctx, sh.client)
	if err == nil && !slices.Contains(sh.logins, l) {
		sh.logins = append(sh.logins, l)
	}
	return result{}, err
}

// login is what addauth has added to a session.
type login struct{ scheme, auth string }

func (l login) addTo(ctx context.Context, c *client.Client) error {
	return c.AddAuth(ctx, l.scheme, []byte(l.auth))
}

func runWhoAmI(ctx context.Context, sh *shell, _ *input) (result, error) {
	ids, err := sh.client.WhoAmI(ctx)
	var text strings.Builder
	text.WriteString("Auth scheme: User\n")
	values := []map[string]string{}
	for _, id := range ids {
		text.WriteString(id.Scheme + ": " + id.ID + "\n")
		values = append(values, map[string]string{"scheme": id.Scheme, "id": id.ID})
	}
	return result{text.String(), values}, err
}
