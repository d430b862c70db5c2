package shell

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

func membershipCommands() []*command {
	return []*command{
		{name: "config", short: "Print the ensemble's configuration",
			examples: []string{"-c"},
			run:      runConfig, flags: func(f *pflag.FlagSet) {
				statFlag(f)
				watchFlag(f)
				f.BoolP("connect-string", "c", false, "print only its version and the addresses for clients")
			}},
		{name: "reconfig", short: "Change the ensemble's members",
			examples: []string{"-remove 4"},
			mutates:  true, run: runReconfig, singleDash: []string{"file", "members", "add", "remove"},
			flags: func(f *pflag.FlagSet) {
				statFlag(f)
				f.StringP("version", "v", "", "only if the configuration has this version, in `HEX`")
				f.String("file", "", "read all members from `FILE`")
				f.String("members", "", "all members, as server.N=HOST:PORT:PORT;PORT[,...]")
				f.StringArray("add", nil, "members to add, in the same form")
				f.String("remove", "", "`NUMBERS` of the members to remove")
			}},
		{name: "elect-leader", short: "Make the leader step down and hold a new election",
			examples: []string{"", "--to 2"},
			offline:  true, mutates: true, topLevel: true, run: runElect, flags: func(f *pflag.FlagSet) {
				f.Int("to", 0, "`NUMBER` of the server that takes over, without an election")
			},
			long: "Scripts can also call it start."},
		{name: "sync", args: "PATH", short: "Make later reads see everything committed so far",
			examples: []string{"/app"},
			minArgs:  1, maxArgs: 1, paths: 1, run: runSync},
		{name: "extensions", short: "List the operations that the server adds to ZooKeeper's", run: runExtensions},
	}
}

func runSync(ctx context.Context, sh *shell, in *input) (result, error) {
	return result{"Sync is OK\n", nil}, sh.client.Sync(ctx, in.args[0])
}

func runConfig(ctx context.Context, sh *shell, in *input) (result, error) {
	var data []byte
	var stat client.Stat
	var events <-chan client.Event
	var err error
	if in.bool("watch") {
		data, stat, events, err = sh.client.GetConfigW(ctx)
	} else {
		data, stat, err = sh.client.GetConfig(ctx)
	}
	sh.printEvents(events)
	text := string(data)
	if in.bool("connect-string") {
		text = connectStringOf(text)
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return withStat(in, text, map[string]any{"config": text}, stat), err
}

// connectStringOf turns a configuration into "version host:port,host:port".
func connectStringOf(config string) string {
	var version string
	var hosts []string
	for line := range strings.Lines(config) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if key == "version" {
			version = value
		}
		peer, address, found := strings.Cut(value, ";")
		if !strings.HasPrefix(key, "server.") || !found {
			continue
		}
		// The client address is only a port, so use the host from the address for other servers.
		if !strings.Contains(address, ":") {
			host, _, _ := strings.Cut(peer, ":")
			address = host + ":" + address
		}
		hosts = append(hosts, address)
	}
	return strings.TrimSpace(version + " " + strings.Join(hosts, ","))
}

// runReconfig changes the ensemble's members. It takes the same flags as the command in ZooKeeper's shell.
func runReconfig(ctx context.Context, sh *shell, in *input) (result, error) {
	list := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == '\n' || r == '\r' })
	}
	r := client.Reconfig{IfConfig: client.AnyConfig,
		Leaving: list(in.string("remove")), Members: list(in.string("members"))}
	add, err := in.flags.GetStringArray("add")
	invariant.Assert(err == nil, "flag add: %v", err)
	for _, a := range add {
		r.Joining = append(r.Joining, list(a)...)
	}
	if file := in.string("file"); file != "" {
		b, err := sh.readFile(ctx, file)
		if err != nil {
			return result{}, err
		}
		text := textfile.Decode(b)
		if err := textfile.Check(file, text); err != nil {
			return result{}, err
		}
		r.Members = append(r.Members, list(string(text))...)
	}
	if v := in.string("version"); v != "" {
		n, err := strconv.ParseUint(strings.TrimPrefix(v, "0x"), 16, 64)
		if err != nil {
			return result{}, &usageError{fmt.Sprintf("-v %s is not a hexadecimal number", v)}
		}
		r.IfConfig = int64(n)
	}
	if all, changes := len(r.Members) > 0, len(r.Joining)+len(r.Leaving) > 0; all == changes {
		return result{}, &usageError{"give all members (-file, -members), or only the changes (-add, -remove)"}
	}
	config, stat, err := sh.client.Reconfig(ctx, r)
	return withStat(in, "Committed new configuration:\n"+config+"\n", map[string]any{"config": config}, stat), err
}

func runExtensions(ctx context.Context, sh *shell, _ *input) (result, error) {
	set, err := sh.client.Extensions(ctx)
	names := set.Names()
	return result{cmp.Or(onePerLine(names), "none\n"), names}, err
}
