package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// Quotas are znodes, as in ZooKeeper: the limits of /a are at
// /zookeeper/quota/a/zookeeper_limits, and the servers keep its usage at zookeeper_stats.
const (
	systemPath  = "/zookeeper"
	quotaRoot   = systemPath + "/quota"
	quotaLimits = "/zookeeper_limits"
	quotaUsage  = "/zookeeper_stats"
)

// quotaLimit is a flag of setquota, with its key in the limits node.
type quotaLimit struct{ flag, letter, key, usage string }

var limitFlags = []quotaLimit{
	{"count", "n", "count", "warn above this many znodes"},
	{"bytes", "b", "bytes", "warn above this many bytes of data"},
	{"count-hard", "N", "countHardLimit", "refuse more znodes than this"},
	{"bytes-hard", "B", "byteHardLimit", "refuse more bytes than this"},
}

func quotaCommands() []*command {
	return []*command{
		{name: "setquota", args: "PATH", short: "Limit the znodes and bytes in a znode and everything below it",
			examples: []string{"-N 10000 /app", "-B 50MB /app"},
			minArgs:  1, maxArgs: 1, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runSetQuota,
			long: "Servers refuse writes above -N or -B. ZooKeeper, and a server with a zoo.cfg, do so only\n" +
				"with enforceQuota=true; without it, they log such writes. A new quota cannot be above or below another.",
			flags: func(f *pflag.FlagSet) {
				for _, l := range limitFlags {
					f.IntP(l.flag, l.letter, -1, l.usage)
					f.Lookup(l.flag).DefValue = "none"
				}
				console.AcceptSize(f.Lookup("bytes"))
				console.AcceptSize(f.Lookup("bytes-hard"))
			}},
		{name: "listquota", args: "[PATH]", short: "Print a znode's quota and its use, or all quotas",
			examples: []string{"/app", ""},
			long: "Without a path, or with /, it lists all quotas.\n\n" +
				"With -o json, the numbers are count_used, bytes_used, count_limit, bytes_limit,\n" +
				"count_hard_limit and bytes_hard_limit. A limit that is not set is null.",
			maxArgs: 1, paths: 1, noTimeout: true, topLevel: true, run: runListQuota},
		{name: "delquota", args: "PATH", short: "Remove a znode's quota",
			examples: []string{"/app"},
			minArgs:  1, maxArgs: 1, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runDeleteQuota,
			flags: func(f *pflag.FlagSet) {
				for _, l := range limitFlags {
					f.BoolP(l.flag, l.letter, false, "only the limit of setquota -"+l.letter)
				}
			}},
	}
}

// quotaOf returns the znode below which the quota of the given path is stored.
func (sh *shell) quotaOf(path string) (string, error) {
	switch {
	case sh.cluster.Chroot != "":
		return "", fmt.Errorf("quotas are outside %s, the root of this connection; connect without it", sh.cluster.Chroot)
	case path == "/" || zpath.Within(path, systemPath):
		return "", errors.New("this node cannot have a quota")
	}
	return quotaRoot + path, nil
}

// limitsOf returns the limits that are set, by their keys.
func (sh *shell) limitsOf(ctx context.Context, dir string) (map[string]string, error) {
	text, _, err := sh.client.Get(ctx, dir+quotaLimits)
	return quotaValues(text), err
}

// quotaValues returns the values in the data of a quota's limits or usage, by their keys.
func quotaValues(text []byte) map[string]string {
	words := strings.FieldsFunc(string(text), func(r rune) bool { return strings.ContainsRune("=,;", r) })
	values := map[string]string{}
	for pair := range slices.Chunk(words, 2) {
		values[pair[0]] = pair[len(pair)-1]
	}
	return values
}

// quotaNumber returns one of the quotaValues as a number for JSON and YAML, or nil if it is not set.
func quotaNumber(values map[string]string, key string) any {
	if n, err := strconv.ParseInt(values[key], 10, 64); err == nil && n >= 0 {
		return n
	}
	return nil
}

// limitsText writes limits in ZooKeeper's format.
func limitsText(values map[string]string) string {
	var text strings.Builder
	for i, l := range limitFlags {
		text.WriteString([]string{"", ",", "=;", ";"}[i] + l.key + "=" + cmp.Or(values[l.key], "-1"))
	}
	return text.String()
}

func runSetQuota(ctx context.Context, sh *shell, in *input) (result, error) {
	dir, err := sh.quotaOf(in.args[0])
	if err != nil {
		return result{}, err
	}
	if !slices.ContainsFunc(limitFlags, func(l quotaLimit) bool { return in.int(l.flag) >= 0 }) {
		return result{}, &usageError{"give a limit: -n, -b, -N or -B"}
	}
	values, err := sh.limitsOf(ctx, dir) // limits that the flags do not name are kept
	isNew := errors.Is(err, client.ErrNoNode)
	if err != nil && !isNew {
		return result{}, err
	}
	for _, l := range limitFlags {
		if n := in.int(l.flag); n >= 0 {
			values[l.key] = strconv.Itoa(n)
		}
	}
	text := limitsText(values)
	_, exists, err := sh.client.Exists(ctx, in.args[0])
	if err == nil && !exists {
		err = client.ErrNoNode
	}
	if err != nil && !errors.Is(err, client.ErrNoAuth) { // ErrNoAuth shows that the node exists
		return result{}, err
	}
	if isNew {
		if err := sh.checkNotNested(ctx, in.args[0]); err != nil {
			return result{}, err
		}
	}
	if err := sh.client.EnsurePath(ctx, dir); err != nil {
		return result{}, err
	}
	// ZooKeeper refuses this znode without data. The servers count the usage once both znodes exist.
	_, err = sh.client.Create(ctx, dir+quotaUsage, []byte("count=0,bytes=0"), client.CreateOptions{})
	if err != nil && !errors.Is(err, client.ErrNodeExists) {
		return result{}, err
	}
	_, err = sh.client.Create(ctx, dir+quotaLimits, []byte(text), client.CreateOptions{})
	if errors.Is(err, client.ErrNodeExists) {
		_, err = sh.client.Set(ctx, dir+quotaLimits, []byte(text), client.AnyVersion)
	}
	if err == nil && (in.int("count-hard") >= 0 || in.int("bytes-hard") >= 0) {
		sh.printHint("servers with a zoo.cfg refuse writes above this limit only if it has enforceQuota=true")
	}
	return result{"", map[string]any{"path": in.args[0], "quota": text}}, err
}

func runListQuota(ctx context.Context, sh *shell, in *input) (result, error) {
	if in.args[0] == "/" && sh.cluster.Chroot == "" {
		return sh.listAllQuotas(ctx)
	}
	if _, err := sh.quotaOf(in.args[0]); err != nil {
		return result{}, err
	}
	q, err := sh.readQuota(ctx, in.args[0])
	switch {
	case errors.Is(err, client.ErrNoNode) && sh.printsAsZooKeeper(): // ZooKeeper's shell does not fail here
		_, _ = fmt.Fprintf(sh.Stderr, "quota for %s does not exist.\n", wording.Printable(in.args[0]))
		return result{}, nil
	case err != nil:
		return result{}, noQuota(err)
	case sh.printsAsZooKeeper():
		return result{fmt.Sprintf("Output quota for %s %s\nOutput stat for %[1]s %[3]s\n", in.args[0], q["quota"], q["used"]), q}, nil
	}
	return result{fmt.Sprintf("quota: %s\nused:  %s\n", q["quota"], q["used"]), q}, nil
}

// readQuota returns the quota of a node and its use, with the keys that listquota prints as JSON.
func (sh *shell) readQuota(ctx context.Context, path string) (map[string]any, error) {
	quota, _, err := sh.client.Get(ctx, quotaRoot+path+quotaLimits)
	if err != nil {
		return nil, err
	}
	usage, _, err := sh.client.Get(ctx, quotaRoot+path+quotaUsage)
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	value := map[string]any{"path": path, "quota": string(quota), "used": string(usage)}
	limits, used := quotaValues(quota), quotaValues(usage)
	for _, l := range limitFlags {
		value[strings.ReplaceAll(l.flag, "-", "_")+"_limit"] = quotaNumber(limits, l.key)
	}
	value["count_used"], value["bytes_used"] = quotaNumber(used, "count"), quotaNumber(used, "bytes")
	return value, nil
}

// quotasAtOnce is how many quotas are read concurrently.
const quotasAtOnce = 64

func (sh *shell) listAllQuotas(ctx context.Context) (result, error) {
	var paths []string
	err := sh.walk(ctx, quotaRoot, remote.Scope{}, func(n *remote.Node) error {
		if path, ok := quotaTarget(n.Path); ok && !n.Denied {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		return result{}, err
	}
	slices.Sort(paths)
	quotas := make([]map[string]any, len(paths))
	err = parallel.UntilError(len(paths), quotasAtOnce, func(i int) (err error) {
		if quotas[i], err = sh.readQuota(ctx, paths[i]); errors.Is(err, client.ErrNoNode) { // it was just removed
			return nil
		}
		return err
	})
	quotas = slices.DeleteFunc(quotas, func(q map[string]any) bool { return q == nil })
	if err == nil && len(quotas) == 0 && sh.unreadable.Len() == 0 {
		sh.printHint("there are no quotas")
	}
	return result{quotaTable(quotas), quotas}, err
}

// quotaTable returns a table of the results of readQuota, or "" if there are none.
func quotaTable(quotas []map[string]any) string {
	if len(quotas) == 0 {
		return ""
	}
	rows := []string{"ZNODES\tSOFT\tHARD\tBYTES\tSOFT\tHARD\tPATH"}
	for _, q := range quotas {
		var cells []string
		for key := range strings.FieldsSeq("count_used count_limit count_hard_limit bytes_used bytes_limit bytes_hard_limit path") {
			cells = append(cells, wording.PrintableLine(fmt.Sprint(cmp.Or(q[key], "-"))))
		}
		rows = append(rows, strings.Join(cells, "\t"))
	}
	return strings.Join(console.Table(rows), "\n") + "\n"
}

func noQuota(err error) error {
	if errors.Is(err, client.ErrNoNode) {
		return errors.New("the node has no quota")
	}
	return err
}

func runDeleteQuota(ctx context.Context, sh *shell, in *input) (result, error) {
	dir, err := sh.quotaOf(in.args[0])
	if err != nil {
		return result{}, err
	}
	if slices.ContainsFunc(limitFlags, func(l quotaLimit) bool { return in.bool(l.flag) }) {
		values, err := sh.limitsOf(ctx, dir)
		if err != nil {
			return result{}, noQuota(err)
		}
		for _, l := range limitFlags {
			if in.bool(l.flag) {
				delete(values, l.key)
			}
		}
		_, err = sh.client.Set(ctx, dir+quotaLimits, []byte(limitsText(values)), client.AnyVersion)
		return result{}, err
	}
	for _, name := range []string{quotaLimits, quotaUsage} {
		if err := sh.client.Delete(ctx, dir+name, client.AnyVersion); err != nil && !errors.Is(err, client.ErrNoNode) {
			return result{}, err
		}
	}
	return result{}, nil
}
