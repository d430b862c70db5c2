package subtree

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The limits of /a are in /zookeeper/quota/a/zookeeper_limits, and the servers keep its usage in zookeeper_stats.
const (
	quotaRoot   = systemPath + "/quota"
	quotaLimits = "/zookeeper_limits"
	quotaUsage  = "/zookeeper_stats"
)

// withWholeTree calls fn with a session that has no chroot, because quotas are stored outside it.
func withWholeTree(ctx context.Context, zk *client.Client, fn func(*client.Client) error) error {
	if zk.Chroot() == "" {
		return fn(zk)
	}
	dialing, cancel := context.WithTimeout(ctx, max(zk.SessionTimeout(), client.DefaultSessionTimeout))
	defer cancel()
	whole, err := zk.DialWithoutChroot(dialing)
	if err != nil {
		return err
	}
	defer closeTemporary(whole)
	return fn(whole)
}

// quotasWithin returns the nodes of a subtree that have a quota. The session must have no chroot.
func quotasWithin(ctx context.Context, whole *client.Client, root string) (paths []string, _ error) {
	all, err := whole.Subtree(ctx, join(quotaRoot, root))
	if errors.Is(err, client.ErrNoNode) {
		return nil, nil
	}
	for _, znode := range all {
		if path, ok := strings.CutSuffix(strings.TrimPrefix(znode, quotaRoot), quotaLimits); ok && path != "" {
			paths = append(paths, path)
		}
	}
	return paths, err
}

// allowance is one measure of a quota: its nodes, or its bytes.
type allowance struct {
	limit int64 // -1 for none
	used  int64
	peak  int64 // the highest use that the servers compare with the limit
}

func (a *allowance) add(amount int64, isChecked bool) {
	a.used += amount
	if isChecked && amount > 0 {
		a.peak = max(a.peak, a.used)
	}
}

func (a *allowance) isExceededBy(use int64) bool { return a.limit >= 0 && use > a.limit }

// quota has the hard limits of a subtree.
type quota struct {
	nodes, bytes allowance
	isAffected   bool
}

// quotaNumber returns the number with this key from the data of a quota's limits or usage, or -1.
func quotaNumber(data []byte, key string) int64 {
	for pair := range strings.FieldsFuncSeq(string(data), func(r rune) bool { return r == ',' || r == ';' }) {
		if text, found := strings.CutPrefix(pair, key+"="); found {
			if n, err := strconv.ParseInt(text, 10, 64); err == nil {
				return max(n, -1)
			}
		}
	}
	return -1
}

// readQuota returns nil if the node has no quota.
func readQuota(ctx context.Context, whole *client.Client, path string) (*quota, error) {
	limits, _, err := whole.Get(ctx, quotaRoot+path+quotaLimits)
	if errors.Is(err, client.ErrNoNode) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	usage, _, err := whole.Get(ctx, quotaRoot+path+quotaUsage)
	return &quota{
		nodes: allowance{limit: quotaNumber(limits, "countHardLimit"), used: max(quotaNumber(usage, "count"), 0)},
		bytes: allowance{limit: quotaNumber(limits, "byteHardLimit"), used: max(quotaNumber(usage, "bytes"), 0)},
	}, err
}

// ledger adds up how a series of writes uses the quotas. The servers can check only one transaction at a time.
type ledger struct {
	zk      *client.Client
	quotas  map[string]*quota // by the paths that the servers know
	unknown error             // why the quotas could not be read
}

// readLedger reads the quotas in and above the subtree at root. It has none if the servers say that they enforce none.
func readLedger(ctx context.Context, zk *client.Client, root string) *ledger {
	l := &ledger{zk: zk, quotas: map[string]*quota{}}
	root = realPath(zk, root)
	l.unknown = withWholeTree(ctx, zk, func(whole *client.Client) error {
		paths, err := quotasWithin(ctx, whole, root)
		if err != nil {
			return err
		}
		for above := wire.Parent(root); above != "" && above != "/"; above = wire.Parent(above) {
			paths = append(paths, above)
		}
		found := make([]*quota, len(paths))
		err = parallel.UntilError(len(paths), concurrencyMax, func(i int) (err error) {
			found[i], err = readQuota(ctx, whole, paths[i])
			return err
		})
		for i, q := range found {
			if q != nil && err == nil {
				l.quotas[paths[i]] = q
			}
		}
		return err
	})
	if len(l.quotas) > 0 && ignoresQuotas(ctx, zk) {
		clear(l.quotas)
	}
	return l
}

// ignoresQuotas reports whether the client's server says that hard quotas refuse no write. ZooKeeper cannot say.
func ignoresQuotas(ctx context.Context, zk *client.Client) bool {
	if extensions, _ := zk.Extensions(ctx); extensions == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, client.DefaultSessionTimeout)
	defer cancel()
	var self struct{ Settings map[string]string }
	reply, err := zk.Ask(ctx, "self")
	return err == nil && json.Unmarshal([]byte(reply), &self) == nil && self.Settings["enforce_quota"] == "false"
}

// add records a write. It counts for all quotas above its node, but the servers check only the nearest one.
func (l *ledger) add(path string, nodes, bytes int) {
	isNearest := true
	for path = realPath(l.zk, path); path != "" && len(l.quotas) > 0; path = wire.Parent(path) {
		if q := l.quotas[path]; q != nil {
			q.nodes.add(int64(nodes), isNearest)
			q.bytes.add(int64(bytes), isNearest)
			q.isAffected = q.isAffected || isNearest
			isNearest = false
		}
	}
}

// addSteps records the steps that raise a node's counter. Each needs room for one child.
func (l *ledger) addSteps(parent string) {
	child := join(parent, "/"+fillerName)
	l.add(child, 1, 0)
	l.add(child, -1, 0)
}

// ignoreExceeded lifts the limits of the quotas that are exceeded at this point.
func (l *ledger) ignoreExceeded() {
	for _, q := range l.quotas {
		if q.nodes.isExceededBy(max(q.nodes.used, q.nodes.peak)) || q.bytes.isExceededBy(max(q.bytes.used, q.bytes.peak)) {
			q.nodes.limit, q.bytes.limit = -1, -1
		}
	}
}

// verdict returns an ErrQuotaExceeded if the writes do not fit, and otherwise the messages for an Outlook.
func (l *ledger) verdict() (messages []string, _ error) {
	if l.unknown != nil {
		return []string{"cannot tell whether the changes fit into the quotas: " + wording.PrintableLine(l.unknown.Error())}, nil
	}
	for _, path := range slices.Sorted(maps.Keys(l.quotas)) {
		q, shown := l.quotas[path], wording.PrintableLine(path)
		var uses []string
		for _, a := range []struct {
			allowance
			unit string
		}{{q.nodes, "nodes"}, {q.bytes, "bytes"}} {
			if a.isExceededBy(a.peak) {
				return nil, fmt.Errorf("%w: the changes need room for %d %s in %s, and its limit is %d; raise that with setquota, or make room",
					errortext.InWords(client.ErrQuotaExceeded), a.peak, a.unit, shown, a.limit)
			}
			if a.limit >= 0 && q.isAffected {
				uses = append(uses, fmt.Sprintf("%d of %d %s", a.used, a.limit, a.unit))
			}
		}
		if uses != nil {
			messages = append(messages, fmt.Sprintf("the changes fit into the quota of %s, which would have %s", shown, strings.Join(uses, " and ")))
		}
	}
	return messages, nil
}
