package shell

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

const dataHelp = "If DATA is -, it is read from standard input, except in scripts.\nBefore other DATA that begins with a dash, write the flags and then --."

func writeCommands() []*command {
	return []*command{
		{name: "create", args: "PATH [DATA] [ACL]", takesData: true, short: "Create a znode",
			examples: []string{"/greeting hello", "-p --if-missing /app/workers 8", "--ttl 5m /maintenance"},
			minArgs:  1, maxArgs: 3, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runCreate,
			long: dataHelp + "\nACL is SCHEME:ID:PERMS[,...], such as world:anyone:r. Without it, the znode\n" +
				"takes the ACL of its nearest parent, unless that is a root that everyone may read.\n\n" + ttlHelp,
			flagRules: []flagcheck.Rule{flagcheck.Zero("ttl", "without it, the znode does not expire")},
			flags: func(f *pflag.FlagSet) {
				f.BoolP("sequential", "s", false, "append the next sequence number to the name")
				f.BoolP("ephemeral", "e", false, "delete the znode when this session ends")
				f.BoolP("container", "c", false, "delete the znode when its last child is deleted")
				parentsFlag(f)
				ttlFlag(f)
				ifMissingFlag(f)
				fileFlag(f)
			}},
		{name: "set", args: "PATH [DATA]", takesData: true, short: "Replace a znode's data",
			examples: []string{"/greeting hello", "/app/config --file config.json"},
			minArgs:  1, maxArgs: 2, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runSet,
			long: dataHelp,
			flags: func(f *pflag.FlagSet) {
				statFlag(f)
				f.BoolP("base64", "b", false, "the data is given in base64")
				versionFlag(f, "znode")
				fileFlag(f)
			}},
		putCommand(),
		{name: "append", args: "PATH TEXT...", short: "Append text and a newline to a znode's data",
			examples: []string{"/notes another line"},
			minArgs:  2, maxArgs: 2, paths: 1, restOfLine: true, mutates: true, topLevel: true, run: runAppend},
		editCommand(),
		copyCommand(),
		moveCommand(),
		{name: "delete", args: "PATH", short: "Delete a znode without children",
			examples: []string{"/greeting", "--if-exists /greeting"},
			minArgs:  1, maxArgs: 1, paths: 1, mutates: true, topLevel: true, run: runDelete,
			flags: func(f *pflag.FlagSet) {
				versionFlag(f, "znode")
				ifExistsFlag(f)
			}},
		deleteAllCommand(),
		multiCommand(),
	}
}

func versionFlag(f *pflag.FlagSet, of string) {
	f.IntP("version", "v", int(client.AnyVersion), "only if the "+of+" has this version")
	f.Lookup("version").DefValue = "any"
}

// version returns the value of versionFlag.
func (in *input) version() int32 { return int32(in.int("version")) }

func parentsFlag(f *pflag.FlagSet) { f.BoolP("parents", "p", false, "also create missing parents") }

func fileFlag(f *pflag.FlagSet) {
	f.StringP("file", "f", "", "read the data from `FILE`, or from standard input if it is -")
}

// dataBytesMax limits the data that a command reads from a file or from standard input. It is more than zabkeeper's
// servers accept, and grows if the user raises the limit on requests.
func (sh *shell) dataBytesMax() int {
	return min(max(textfile.BytesMax, sh.requestBytesMax()), remote.OperatorFrameBytesMax)
}

// requestBytesMax is the length of the longest request that the session sends.
func (sh *shell) requestBytesMax() int {
	chosen, _ := strconv.Atoi(os.Getenv(cluster.FrameVariable)) // 0 if it is not set
	return cmp.Or(sh.link.frameBytesMax, max(chosen, 0), wire.FrameBytesMax)
}

// data returns a command's data: the second argument, or the content of the file that --file names. If either is "-"
// and the command was given on zabkeeper's command line, it reads standard input instead.
func (sh *shell) data(ctx context.Context, in *input) ([]byte, error) {
	text, ok := in.arg(1)
	file := in.string("file")
	switch {
	case sh.mode == oneCommand && (file == "-" || file == "" && text == "-"):
		if file == "" && sh.link.active {
			printWarnings(sh.Stderr, "this stores standard input, where ZooKeeper's shell stores a dash; "+
				"for the dash, write: printf - | zkCli.sh ...")
		}
		return sh.readStdin(ctx)
	case file != "":
		return sh.readFile(ctx, file)
	case !ok:
		if sh.mode == oneCommand && console.InputWaits(sh.Stdin) {
			_, _ = fmt.Fprintln(sh.Stderr, "standard input is not stored; to store it, write - as DATA")
		}
		return nil, nil
	}
	if file, at := strings.CutPrefix(text, "@"); at && sh.mode == oneCommand {
		if _, err := os.Stat(file); err == nil {
			_, _ = fmt.Fprintf(sh.Stderr, "this stores the text %s; to store the file, write --file %s\n", text, file)
		}
	}
	return []byte(text), nil
}

// createOptions converts the flags and the ACL argument of a create command into options.
func (sh *shell) createOptions(in *input) (o client.CreateOptions, err error) {
	sequential, ephemeral, container := in.bool("sequential"), in.bool("ephemeral"), in.bool("container")
	ttl := in.ttl()
	switch {
	case container && sequential:
		return o, &usageError{"-c cannot be combined with -s"}
	case container && ephemeral:
		return o, &usageError{"-c cannot be combined with -e"}
	case in.bool(ifMissing) && ephemeral:
		return o, &usageError{"--if-missing cannot be combined with -e, because the existing znode may be another session's"}
	case in.bool(ifMissing) && sequential:
		return o, &usageError{"--if-missing cannot be combined with -s, which always makes a new name"}
	case ttl < 0:
		return o, &usageError{"-t is a number of milliseconds above 0"}
	case ttl != 0 && (container || ephemeral):
		return o, &usageError{"-t cannot be combined with -c or -e"}
	}
	o = client.CreateOptions{TTL: time.Duration(ttl) * time.Millisecond, Parents: in.bool("parents")}
	switch {
	case container:
		o.Mode = client.ModeContainer
	case ttl != 0 && sequential:
		o.Mode = client.ModeSequentialTTL
	case ttl != 0:
		o.Mode = client.ModeTTL
	case ephemeral && sequential:
		o.Mode = client.ModeEphemeralSequential
	case ephemeral:
		o.Mode = client.ModeEphemeral
	case sequential:
		o.Mode = client.ModePersistentSequential
	}
	aclIndex := 2
	if in.string("file") != "" {
		aclIndex = 1
	}
	if text, ok := in.arg(aclIndex); ok {
		if o.ACL, err = client.ParseACL(text); err != nil {
			if excerpt := wording.Excerpt(text); excerpt != text && errors.Is(err, wire.ErrACLSyntax) {
				err = fmt.Errorf("%q is not SCHEME:ID:PERMS[,...]", excerpt)
			}
			return o, &usageError{fmt.Sprintf("%v; if it is part of DATA, put DATA in quotes", err)}
		}
	}
	return o, sh.checkACL(o.ACL)
}

func runCreate(ctx context.Context, sh *shell, in *input) (result, error) {
	o, err := sh.createOptions(in)
	if err != nil {
		return result{}, err
	}
	data, err := sh.data(ctx, in)
	if err != nil {
		return result{}, err
	}
	// The timeout starts only now, because reading the input may take long.
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	path, _, err := sh.create(ctx, in.args[0], data, o)
	if sh.existsAlready(ctx, in, err) {
		return result{"", map[string]any{"path": in.args[0], "created": false}}, nil
	}
	err = adviseACL(sh.explainMissingParent(in, err), "give an ACL after DATA")
	if err == nil && in.bool("ephemeral") {
		sh.warnOfShortSession()
	}
	if err == nil && sh.printsAsZooKeeper() {
		_, _ = fmt.Fprintln(sh.Stderr, "Created", wording.Printable(path))
		return result{}, nil
	}
	fields := map[string]any{"path": path}
	if in.bool(ifMissing) {
		fields["created"] = true
	}
	return result{"Created " + path + "\n", fields}, err
}

// explainMissingParent rewords the error of a create if the znode's parent does not exist.
func (sh *shell) explainMissingParent(in *input, err error) error {
	if !errors.Is(err, client.ErrNoNode) || sh.printsAsZooKeeper() || in.bool("parents") {
		return err
	}
	return sh.noParent(in.args[0])
}

// warnOfShortSession warns that an ephemeral znode disappears at once, if the session ends with this single command.
func (sh *shell) warnOfShortSession() {
	if sh.mode == oneCommand {
		_, _ = fmt.Fprintln(sh.Stderr,
			"the node is deleted again now: an ephemeral node ends with its session, and this session was one command")
	}
}

func (sh *shell) noParent(path string) error {
	if above := zpath.ParentOrRoot(path); above != "/" {
		return fmt.Errorf("parent %s does not exist; add -p to create it too", above)
	}
	return fmt.Errorf("%s, the root of this connection, does not exist; create it first", sh.cluster.Chroot)
}

// requiredData is like data, but returns an error if no data is given.
func (sh *shell) requiredData(ctx context.Context, in *input) ([]byte, error) {
	switch file := in.string("file") != ""; {
	case file && len(in.args) > 1:
		return nil, &usageError{"give DATA or --file, not both"}
	case !file && len(in.args) < 2:
		return nil, &usageError{"too few arguments: give DATA, or --file FILE"}
	}
	return sh.data(ctx, in)
}

// setData is like requiredData, and also decodes base64 for 'set -b'.
func (sh *shell) setData(ctx context.Context, in *input) ([]byte, error) {
	data, err := sh.requiredData(ctx, in)
	if err != nil || !in.bool("base64") {
		return data, err
	}
	// Padding is optional, as it is for the Java decoder of ZooKeeper's shell.
	data, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(string(data), "=\r\n"))
	if err != nil {
		return nil, &usageError{"the data is not in base64; encode it, or leave out -b"}
	}
	return data, nil
}

func runSet(ctx context.Context, sh *shell, in *input) (result, error) {
	data, err := sh.setData(ctx, in)
	if err != nil {
		return result{}, err
	}
	// The timeout starts only now, because reading the input may take long.
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	stat, err := sh.client.Set(ctx, in.args[0], data, in.version())
	return withStat(in, "", map[string]any{"path": in.args[0], "version": stat.Version}, stat), err
}

func runDelete(ctx context.Context, sh *shell, in *input) (result, error) {
	if in.args[0] == "/" {
		return result{}, errors.New("the root cannot be deleted")
	}
	err := sh.client.Delete(ctx, in.args[0], in.version())
	if sh.isGoneAlready(ctx, in, err) {
		return result{"", map[string]any{"path": in.args[0], "deleted": 0}}, nil
	}
	fields := map[string]any{"path": in.args[0]}
	if in.bool(ifExists) {
		fields["deleted"] = 1
	}
	return result{"", fields}, err
}
