package shell

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

func putCommand() *command {
	return &command{
		name: "put",
		args: "PATH [DATA]", takesData: true,
		short:    "Create a znode, or replace its data",
		examples: []string{"/app/workers 8", "-p /app/config --file config.json"},
		long: dataHelp + "\nAn existing znode keeps its ACL and its children. Other clients may create or\n" +
			"delete the znode at the same time; the last write wins. A new znode takes the\n" +
			"ACL of its nearest parent, unless that is a root that everyone may read.\n" +
			"With --acl, put refuses to write a protected value into a znode that everyone may read.",
		minArgs:   1,
		maxArgs:   2,
		paths:     1,
		mutates:   true,
		noTimeout: true,
		topLevel:  true,
		run:       runPut,
		flags: func(f *pflag.FlagSet) {
			parentsFlag(f)
			fileFlag(f)
			f.String("acl", "", "the ACL of a new znode, as `SCHEME:ID:PERMS[,...]`")
		},
	}
}

func runPut(ctx context.Context, sh *shell, in *input) (result, error) {
	path := in.args[0]
	o := client.CreateOptions{Parents: in.bool("parents")}
	if text := in.string("acl"); text != "" {
		var err error
		if o.ACL, err = client.ParseACL(text); err != nil {
			return result{}, &usageError{err.Error()}
		}
		if err := sh.checkACL(o.ACL); err != nil {
			return result{}, err
		}
	}
	data, err := sh.requiredData(ctx, in)
	if err != nil {
		return result{}, err
	}
	// Start the timeout only now, because reading the input may take long.
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	stat, err := sh.put(ctx, path, data, o)
	fields := map[string]any{"path": path, "version": stat.Version, "created": stat.Version == 0}
	return result{"", fields}, adviseACL(sh.explainMissingParent(in, err), "give --acl")
}

// put is Client.Put, but chooses an ACL only once the znode has turned out to be missing.
func (sh *shell) put(ctx context.Context, path string, data []byte, o client.CreateOptions) (client.Stat, error) {
	for {
		if err := sh.checkNotPublic(ctx, path, o.ACL); err != nil {
			return client.Stat{}, err
		}
		stat, err := sh.client.Set(ctx, path, data, client.AnyVersion)
		if !errors.Is(err, client.ErrNoNode) {
			return stat, err
		}
		_, stat, err = sh.create(ctx, path, data, o)
		if !errors.Is(err, client.ErrNodeExists) {
			return stat, err
		}
	}
}

// checkNotPublic refuses an existing znode that everyone may read, if the user's ACL says that the value is not for everyone.
func (sh *shell) checkNotPublic(ctx context.Context, path string, wanted []client.ACL) error {
	if wanted == nil || isPublic(wanted) {
		return nil
	}
	acl, _, err := sh.client.GetACL(ctx, path)
	switch {
	case errors.Is(err, client.ErrNoNode), errors.Is(err, client.ErrNoAuth):
		return nil
	case err == nil && isPublic(acl):
		return errors.New("everyone may read this znode, and --acl applies only to a new one; nothing was changed; protect it with setAcl first")
	}
	return err
}

func isPublic(acl []client.ACL) bool { return defaultacl.EveryonesPerms(acl)&client.PermRead != 0 }
