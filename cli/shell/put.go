package shell

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/client"
)

func putCommand() *command {
	return &command{
		name:     "put",
		args:     "PATH [DATA]",
		short:    "Create a znode, or replace its data",
		examples: []string{"/app/workers 8", "-p /app/config --file config.json"},
		long: dataHelp + "\nAn existing znode keeps its ACL and its children. Other clients may create or\n" +
			"delete the znode at the same time; the last write wins. A new znode is open to\n" +
			"everyone, whatever the ACL of its parent; for a secret, use create with an ACL.",
		minArgs:    1,
		maxArgs:    2,
		paths:      1,
		mutates:    true,
		noTimeout:  true,
		strictPath: true,
		topLevel:   true,
		run:        runPut,
		flags: func(f *pflag.FlagSet) {
			parentsFlag(f)
			fileFlag(f)
		},
	}
}

func runPut(ctx context.Context, sh *shell, in *input) (result, error) {
	path := in.args[0]
	data, err := sh.requiredData(ctx, in)
	if err != nil {
		return result{}, err
	}
	// Start the timeout only now, because reading the input may take long.
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	stat, err := sh.client.Put(ctx, path, data, client.CreateOptions{Parents: in.bool("parents")})
	fields := map[string]any{"path": path, "version": stat.Version, "created": stat.Version == 0}
	return result{"", fields}, sh.explainMissingParent(in, err)
}
