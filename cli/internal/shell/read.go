package shell

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/top"
)

func readCommands() []*command {
	return []*command{
		{name: "get", args: "PATH", short: "Print a znode's data",
			examples: []string{"/app/config", "--if-exists /app/config"},
			minArgs:  1, maxArgs: 1, paths: 1, topLevel: true, readsAhead: true, run: runGet,
			long:      "A newline follows the data. 'read' prints the data as it is.",
			flagRules: []flagcheck.Rule{flagcheck.When("with JSON or YAML", (*flagcheck.Line).IsStructured).Ignores("base64 hex"), flagcheck.With("hex").Ignores("base64")},
			flags: func(f *pflag.FlagSet) {
				readFlags(f)
				f.BoolP("base64", "b", false, "print the data in base64")
				f.BoolP("hex", "x", false, "print the data as a hex dump")
				f.Bool(ifExists, false, "if the znode does not exist, print nothing, and succeed")
			}},
		listCommand(),
		treeCommand(),
		findCommand(),
		sizeCommand(),
		{name: "stat", args: "PATH", short: "Print a znode's versions, timestamps and sizes",
			examples: []string{"/app/config"},
			long: "Operators also see the client that owns an ephemeral znode.\nA TTL is not shown; 'zabkeeper backup show' reads it from a server's data directory.\n\n" +
				"Exit status: 0 if the znode exists, 1 if it is missing, 3 if no server could be reached,\n" +
				"4 if you may not read it, or the answer is unknown for another reason.",
			minArgs: 1, maxArgs: 1, paths: 1, topLevel: true, readsAhead: true, run: runStat, flags: func(f *pflag.FlagSet) {
				watchFlag(f)
				linearizableFlag(f)
			}},
		{name: "read", args: "PATH", short: "Print a znode's data without adding a newline",
			examples: []string{"/app/config"},
			minArgs:  1, maxArgs: 1, paths: 1, topLevel: true, readsAhead: true, run: runRead},
		{name: "getAllChildrenNumber", args: "PATH", short: "Count the znodes below a znode",
			examples: []string{"/app"},
			minArgs:  1, maxArgs: 1, paths: 1, readsAhead: true, run: runCount},
		{name: "getEphemerals", args: "[PATH]", short: "List this session's ephemeral znodes",
			examples: []string{"/members"},
			maxArgs:  1, paths: 1, run: runEphemerals},
	}
}

func statFlag(f *pflag.FlagSet) {
	f.BoolP("stat", "s", false, "also print the znode's versions, timestamps and sizes")
}

func watchFlag(f *pflag.FlagSet) {
	f.BoolP("watch", "w", false, "also print the next change when it happens")
}

func linearizableFlag(f *pflag.FlagSet) {
	f.Bool("linearizable", false, "see everything committed before this read (only on zabkeeper's servers)")
}

func readFlags(f *pflag.FlagSet) {
	statFlag(f)
	watchFlag(f)
	linearizableFlag(f)
}

// checkRead returns an error if the flags ask for both a linearizable read and a watch.
func checkRead(in *input) error {
	if in.bool("watch") && in.bool("linearizable") {
		return &usageError{"-w cannot be combined with --linearizable"}
	}
	return nil
}

// withStat returns a result, with the stat if -s asks for it.
func withStat(in *input, text string, value map[string]any, stat client.Stat) result {
	if in.bool("stat") {
		return addStat(text, value, stat)
	}
	return result{text, value}
}

func addStat(text string, value map[string]any, stat client.Stat) result {
	value["stat"] = statValueOf(stat)
	return result{text + statText(stat), value}
}

func runGet(ctx context.Context, sh *shell, in *input) (result, error) {
	var data []byte
	var stat client.Stat
	var events <-chan client.Event
	err := checkRead(in)
	switch {
	case err != nil:
	case in.bool("watch"):
		data, stat, events, err = sh.client.GetW(ctx, in.args[0])
	case in.bool("linearizable"):
		data, stat, err = sh.client.Linearizable().Get(ctx, in.args[0])
	default:
		data, stat, err = sh.client.Get(ctx, in.args[0])
	}
	if in.bool(ifExists) && errors.Is(err, client.ErrNoNode) {
		return result{}, nil
	}
	sh.printEvents(events)
	// Warn here, because package flagcheck sees only this command's flags, and not the shell's --output.
	for _, flag := range []string{"base64", "hex"} {
		if in.bool(flag) && sh.format != console.Text && !sh.bare {
			_, _ = fmt.Fprintf(sh.Stderr, "warning: --%s has no effect with JSON or YAML\n", flag)
		}
	}
	// A script keeps many results until their turn, so each has the data only in the form that is printed.
	var text string
	value := map[string]any{"path": in.args[0]}
	switch {
	case sh.format != console.Text:
		value["data"] = dataValue(data)
	case data == nil:
		text = "null\n"
	case in.bool("hex"):
		text = hexDump(data) + "\n"
	case in.bool("base64"):
		text = base64.StdEncoding.EncodeToString(data) + "\n"
	default:
		text = string(data) + "\n"
	}
	return withStat(in, text, value, stat), err
}

// dataValue returns a znode's data as JSON and YAML show it: null, a string, or base64 if it is not text.
func dataValue(data []byte) any {
	switch {
	case data == nil:
		return nil
	case utf8.Valid(data):
		return string(data)
	}
	return map[string]any{"base64": data}
}

func runRead(ctx context.Context, sh *shell, in *input) (result, error) {
	data, _, err := sh.client.Get(ctx, in.args[0])
	if sh.format != console.Text {
		return result{value: dataValue(data)}, err
	}
	return result{text: string(data)}, err
}

func runStat(ctx context.Context, sh *shell, in *input) (result, error) {
	var stat client.Stat
	var found bool
	var events <-chan client.Event
	err := checkRead(in)
	switch {
	case err != nil:
	case in.bool("watch"):
		stat, found, events, err = sh.client.ExistsW(ctx, in.args[0])
	case in.bool("linearizable"):
		stat, found, err = sh.client.Linearizable().Exists(ctx, in.args[0])
	default:
		stat, found, err = sh.client.Exists(ctx, in.args[0])
	}
	sh.printEvents(events)
	if err == nil && !found {
		err = client.ErrNoNode
	}
	text, value := statText(stat), statValueOf(stat)
	value.Owner = sh.ownerOf(ctx, stat.EphemeralOwner)
	if value.Owner != nil {
		text += "owner = " + cluster.OwnerText(value.Owner) + "\n"
	}
	return result{text, value}, err
}

// statText formats a Stat as ZooKeeper's shell does.
func statText(s client.Stat) string {
	date := func(ms int64) string { return time.UnixMilli(ms).Format("Mon Jan 02 15:04:05 MST 2006") }
	return fmt.Sprintf("cZxid = %s\nctime = %s\nmZxid = %s\nmtime = %s\npZxid = %s\n",
		hex(s.Czxid), date(s.Ctime), hex(s.Mzxid), date(s.Mtime), hex(s.Pzxid)) +
		fmt.Sprintf("cversion = %d\ndataVersion = %d\naclVersion = %d\nephemeralOwner = %s\n",
			s.Cversion, s.Version, s.Aversion, hex(s.EphemeralOwner)) +
		fmt.Sprintf("dataLength = %d\nnumChildren = %d\n", s.DataLength, s.NumChildren)
}

// statValue is a Stat in JSON and YAML, with the names that statText uses.
type statValue struct {
	Czxid          string    `json:"cZxid"`
	Ctime          time.Time `json:"ctime"`
	Mzxid          string    `json:"mZxid"`
	Mtime          time.Time `json:"mtime"`
	Pzxid          string    `json:"pZxid"`
	Cversion       int32     `json:"cversion"`
	Version        int32     `json:"dataVersion"`
	Aversion       int32     `json:"aclVersion"`
	EphemeralOwner string    `json:"ephemeralOwner"`
	DataLength     int32     `json:"dataLength"`
	NumChildren    int32     `json:"numChildren"`

	Owner *top.Owner `json:"owner,omitempty"` // set only by the command 'stat', and only for operators
}

func statValueOf(s client.Stat) statValue {
	return statValue{Czxid: hex(s.Czxid), Ctime: time.UnixMilli(s.Ctime).UTC(),
		Mzxid: hex(s.Mzxid), Mtime: time.UnixMilli(s.Mtime).UTC(), Pzxid: hex(s.Pzxid),
		Cversion: s.Cversion, Version: s.Version, Aversion: s.Aversion,
		EphemeralOwner: hex(s.EphemeralOwner), DataLength: s.DataLength, NumChildren: s.NumChildren}
}

func hex(n int64) string { return fmt.Sprintf("0x%x", uint64(n)) }

func runCount(ctx context.Context, sh *shell, in *input) (result, error) {
	n, err := sh.client.GetAllChildrenNumber(ctx, in.args[0])
	return result{strconv.Itoa(n) + "\n", n}, err
}

func runEphemerals(ctx context.Context, sh *shell, in *input) (result, error) {
	paths, err := sh.client.GetEphemerals(ctx, in.args[0])
	return result{listText(paths), paths}, err
}
