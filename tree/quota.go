package tree

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	quotaLimitsName = "/zookeeper_limits"
	quotaStatsName  = "/zookeeper_stats"
)

// quota limits the subtree at path, including the node at path itself. A quota exists as long as its limits znode does.
// It stores no usage, because the node at path knows the size of its subtree.
type quota struct {
	path          string
	limits, stats *znode // stats is nil while a client has not created it
	dirty         bool
	statsOnly     bool         // there are no limits: statistics are written once, when their node is created
	earlySize     *subtreeSize // the size that measureEarly has found; nil otherwise
}

type subtreeSize struct{ count, bytes int64 }

// quotaTarget returns the path that a quota znode applies to, if n is below /zookeeper/quota and has the given name.
// The root and the system nodes cannot have a quota, because writing the statistics would change their own size.
func quotaTarget(n *znode, name string) (string, bool) {
	if n.name() != name[1:] {
		return "", false
	}
	target, ok := strings.CutPrefix(n.path(), pathQuota)
	if !ok {
		return "", false
	}
	target, ok = strings.CutSuffix(target, name)
	if !ok || target == "" || target[0] != '/' || target == pathSystem || strings.HasPrefix(target, pathSystem+"/") {
		return "", false
	}
	return target, true
}

func (t *Tree) quotaAttached(n *znode) {
	if target, ok := quotaTarget(n, quotaLimitsName); ok {
		q := &quota{path: target, limits: n, stats: t.nodes.find(pathQuota + target + quotaStatsName)}
		t.quotas[target] = q
		t.markQuotaTarget(target, true)
		t.quotaDirty(q)
	}
	if target, ok := quotaTarget(n, quotaStatsName); ok {
		q := t.quotas[target]
		if q == nil {
			q = &quota{path: target, statsOnly: true}
		}
		q.stats = n
		t.quotaDirty(q)
	}
}

func (t *Tree) quotaDetached(n *znode) {
	if target, ok := quotaTarget(n, quotaLimitsName); ok {
		delete(t.quotas, target)
		t.markQuotaTarget(target, false)
	}
	if target, ok := quotaTarget(n, quotaStatsName); ok && t.quotas[target] != nil {
		t.quotas[target].stats = nil
	}
}

// markQuotaTarget marks the target of a quota, if it exists.
func (t *Tree) markQuotaTarget(target string, hasQuota bool) {
	if n := t.nodes.find(target); n != nil {
		n.hasQuota = hasQuota
	}
}

// quotaUse returns the size of a quota's subtree.
func (t *Tree) quotaUse(q *quota) (count, bytes int64) {
	if n := t.nodes.find(q.path); n != nil {
		return n.subtree()
	}
	return 0, 0
}

func (t *Tree) quotaDirty(q *quota) {
	if !q.dirty {
		q.dirty = true
		t.dirtyQuotas = append(t.dirtyQuotas, q)
	}
}

// measureEarly records the size of a quota's subtree right after its statistics node n was created. Only transactions
// with formats.Rules.EarlyStatistics need this.
func (t *Tree) measureEarly(n *znode) {
	for _, q := range t.dirtyQuotas {
		if q.statsOnly && q.stats == n {
			count, bytes := t.quotaUse(q)
			q.earlySize = &subtreeSize{count, bytes}
		}
	}
}

// flushQuotas writes the statistics of the quotas that a transaction affected. This changes no
// Stat and fires no watch.
func (t *Tree) flushQuotas() {
	for _, q := range t.dirtyQuotas {
		q.dirty = false
		current := t.quotas[q.path] == q || q.statsOnly && t.nodes.find(q.stats.path()) == q.stats
		if q.stats != nil && current {
			count, bytes := t.quotaUse(q)
			if q.earlySize != nil {
				count, bytes = q.earlySize.count, q.earlySize.bytes
			}
			text := strconv.AppendInt([]byte("count="), count, 10)
			text = strconv.AppendInt(append(text, ",bytes="...), bytes, 10)
			t.replaceData(q.stats, text, false)
		}
	}
	t.dropDirtyQuotas()
}

func (t *Tree) dropDirtyQuotas() {
	for i, q := range t.dirtyQuotas {
		q.dirty = false
		t.dirtyQuotas[i] = nil
	}
	t.dirtyQuotas = t.dirtyQuotas[:0]
}

// exceedsQuota reports whether a change at path exceeds the nearest quota that covers it. n is the
// node at path, or the parent of a new one.
func (t *Tree) exceedsQuota(c *change, n *znode, path []byte, count, bytes int64) bool {
	if len(t.quotas) == 0 {
		return false
	}
	q := t.quotas[string(path)]
	for ; q == nil && n != nil; n = n.parent() {
		if n.hasQuota {
			q = t.quotas[n.path()]
		}
	}
	if q == nil {
		return false
	}
	c.cost += 1 + q.limits.dataBytes()/quotaBytesPerUnit
	countMax, bytesMax := hardLimits(string(q.limits.data()))
	haveCount, haveBytes := t.quotaUse(q)
	exceeds := count != 0 && countMax >= 0 && haveCount+count > countMax ||
		bytes != 0 && bytesMax >= 0 && haveBytes+bytes > bytesMax
	if exceeds {
		c.fullQuota = q.path
	}
	return exceeds
}

// exceededQuota returns the path of a quota that this transaction has affected and whose soft or hard limit is exceeded.
func (t *Tree) exceededQuota() string {
	for _, q := range t.dirtyQuotas {
		if t.quotas[q.path] != q {
			continue
		}
		count, bytes := t.quotaUse(q)
		over := func(countMax, bytesMax int64) bool {
			return countMax >= 0 && count > countMax || bytesMax >= 0 && bytes > bytesMax
		}
		if text := q.shortLimits(); over(hardLimits(text)) || over(parseLimits(text, "count", "bytes")) {
			return q.path
		}
	}
	return ""
}

// shortLimits returns the beginning of the limits' text. It is valid until the tree changes.
func (q *quota) shortLimits() string {
	data := q.limits.data()
	return alias(data[:min(len(data), limitsBytesRead)])
}

// hardLimits parses the text of a limits node; -1 means no limit.
func hardLimits(text string) (count, bytes int64) {
	return parseLimits(text, "countHardLimit", "byteHardLimit")
}

// parseLimits returns the limits with these keys.
func parseLimits(text, countKey, bytesKey string) (count, bytes int64) {
	count, bytes = -1, -1
	for text != "" {
		end := strings.IndexAny(text, ",;")
		if end < 0 {
			end = len(text)
		}
		key, value, _ := strings.Cut(text[:end], "=")
		text = text[min(end+1, len(text)):]
		limit := &count
		switch key {
		case countKey:
		case bytesKey:
			limit = &bytes
		default:
			continue
		}
		if v, err := strconv.ParseInt(value, 10, 64); err == nil {
			*limit = v
		}
	}
	return count, bytes
}

// QuotaSum describes all quotas in the subtree of one child of the root node. A limit of -1 means none.
type QuotaSum struct {
	Namespace                        string // the name of the child
	Count, CountMax, Bytes, BytesMax int64
}

// These constants bound the work of Tree.Quotas. That is necessary because clients choose how many quotas there are,
// and how long the text with each quota's limits is. ZooKeeper's tools write texts of less than 100 bytes.
const (
	quotasPerStep   = 1000
	limitsBytesRead = 256
)

// Quotas returns the sums of the quotas, for metrics. The caller holds a lock on the tree. After each bounded part of
// the work, Quotas calls the function 'pause', which should release that lock for a moment.
func (t *Tree) Quotas(pause func()) []QuotaSum {
	sums, done := map[string]*QuotaSum{}, 0
	for path, q := range t.quotas {
		name, _, _ := strings.Cut(path[1:], "/")
		if sums[name] == nil {
			sums[name] = &QuotaSum{Namespace: name}
		}
		text := q.shortLimits()
		countMax, bytesMax := hardLimits(text)
		softCount, softBytes := parseLimits(text, "count", "bytes")
		if countMax < 0 {
			countMax = softCount
		}
		if bytesMax < 0 {
			bytesMax = softBytes
		}
		count, bytes := t.quotaUse(q)
		s := sums[name]
		s.Count, s.CountMax, s.Bytes, s.BytesMax = s.Count+count, s.CountMax+countMax, s.Bytes+bytes, s.BytesMax+bytesMax
		if done++; done%quotasPerStep == 0 {
			pause()
		}
	}
	list := make([]QuotaSum, 0, len(sums))
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		list = append(list, *sums[name])
	}
	return list
}
