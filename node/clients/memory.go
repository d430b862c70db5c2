package clients

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/tree"
)

// ConnectionBytes is the memory of an idle connection, including its goroutine.
const ConnectionBytes = 10 << 10

// Bytes estimates the memory of the connection while it is idle.
func (c *Conn) Bytes() int64 { return ConnectionBytes + c.tls.Bytes() }

// MemoryUsage returns the usage of each part. The caller holds no lock.
func (s *Service) MemoryUsage() [usage.Parts]usage.Usage {
	parts := s.memoryWithoutTLS()
	parts[usage.Sessions].Bytes += s.tlsBuffers.ExcessBytes(s.opt.TotalMemoryBytes, parts)
	return parts
}

func (s *Service) memoryWithoutTLS() [usage.Parts]usage.Usage {
	sessions := int64(s.conns.Count())*ConnectionBytes + int64(s.locals.Count())*tree.SessionBytes
	s.state.RLock()
	defer s.state.RUnlock()
	s.state.Watches.Lock()
	defer s.state.Watches.Unlock()
	current := s.state.Current()
	return [...]usage.Usage{
		{Part: usage.Tree, Bytes: current.Tree.Bytes(), Max: s.opt.TreeBytesMax},
		{Part: usage.Watches, Bytes: current.Watches.Bytes(), Max: s.opt.WatchesBytesMax},
		{Part: usage.Sessions, Bytes: sessions + int64(current.Tree.SessionCount())*tree.SessionBytes, Max: s.opt.SessionsBytesMax},
	}
}

// TopConsumers names the subtree and the client that use the most memory of a Part. Its strings are short and valid UTF-8,
// and empty if no subtree or client stands out.
type TopConsumers struct {
	Subtree      string
	SubtreeBytes int64
	Client       string // a client of this server: its address, with a port unless the part is usage.Sessions
	Session      uint64
	ClientBytes  int64
}

// TopConsumersOf finds the largest users of the part u.Part. It visits every connection. The caller holds no lock.
func (s *Service) TopConsumersOf(u usage.Usage) TopConsumers {
	switch u.Part {
	case usage.Tree:
		return s.largestSubtree(u.Bytes)
	case usage.Watches:
		return s.largestWatcher()
	default:
		return s.topAddressByMemory()
	}
}

// largestSubtree names the largest subtree. It also names the client that has added the most bytes, if these are more
// than 1 % of the tree.
func (s *Service) largestSubtree(treeBytes int64) (h TopConsumers) {
	for _, c := range s.conns.All() {
		grown := c.treeGrowth.Load()
		if grown > max(h.ClientBytes, treeBytes/100) {
			h = consumerOf(c, grown)
		}
	}
	s.state.RLock()
	largest := s.state.Current().Tree.LargestSubtrees(1)[0]
	s.state.RUnlock()
	h.Subtree = clientlog.PrintablePath(largest.Path)
	h.SubtreeBytes = largest.Bytes
	return h
}

func (s *Service) largestWatcher() TopConsumers {
	list := s.connsByWatchMemory()
	if len(list) == 0 {
		return TopConsumers{}
	}
	return consumerOf(list[0].Conn, list[0].bytes)
}

// topAddressByMemory names the address whose connections and recent sessions use the most memory.
func (s *Service) topAddressByMemory() (h TopConsumers) {
	bytes := map[string]int64{}
	for _, c := range s.conns.All() {
		bytes[c.client.Address()] += c.Bytes()
	}
	for address, sessions := range s.admitter.NewSessionCountsByAddress() {
		bytes[address] += int64(sessions) * tree.SessionBytes
	}
	for _, address := range slices.Sorted(maps.Keys(bytes)) {
		if bytes[address] > h.ClientBytes {
			h = TopConsumers{Client: address, ClientBytes: bytes[address]}
		}
	}
	return h
}

func consumerOf(c *Conn, bytes int64) TopConsumers {
	return TopConsumers{Client: c.client.Remote(), Session: c.session.Load(), ClientBytes: bytes}
}

type watcher struct {
	*Conn
	bytes int64
}

// connsByWatchMemory returns the connections that have watches, sorted by the memory of their watches, largest first.
func (s *Service) connsByWatchMemory() (list []watcher) {
	for conns := range slices.Chunk(s.conns.All(), 1000) {
		s.state.RLock()
		s.state.Watches.Lock()
		for _, c := range conns {
			if _, bytes := s.state.Current().Watches.Of(tree.WatcherID(c.id)); bytes > 0 {
				list = append(list, watcher{c, bytes})
			}
		}
		s.state.Watches.Unlock()
		s.state.RUnlock()
	}
	slices.SortStableFunc(list, func(a, b watcher) int { return cmp.Compare(b.bytes, a.bytes) })
	return list
}

// warnOfMemory logs a warning once a minute for each part that is near its limit, and logs one more line when the part
// is no longer near it.
func (s *Service) warnOfMemory(now time.Duration) {
	for _, u := range s.MemoryUsage() {
		warnings := &s.memoryWarnings[u.Part]
		switch {
		case u.NearLimit():
			if warnings.AllowAt(now) {
				s.logNearLimit(u)
			}
		case warnings.IdleAt(now) && warnings.Reset():
			s.opt.Log.Info().Int64("bytes", u.Bytes).Int64("limit", u.Max).
				Msgf("the memory for the %s is no longer near its limit", u.Part)
		}
	}
}

func (s *Service) logNearLimit(u usage.Usage) {
	s.warningWithTopConsumers(u).Str("setting", usage.LimitSettingName(u.Part)).EmbedObject(diagnosis.MemoryLow).
		Msgf("the memory for the %s is %d%% full, and growth is refused at 100%%; 'zabkeeper top' shows who uses it",
			u.Part, u.Bytes*100/u.Max)
}

// warningWithTopConsumers begins a warning about a part, and names its largest users.
func (s *Service) warningWithTopConsumers(u usage.Usage) *zerolog.Event {
	h := s.TopConsumersOf(u)
	e := s.opt.Log.Warn().Int64("bytes", u.Bytes).Int64("limit", u.Max) //nolint:zerologlint // the caller sends it
	if h.Subtree != "" {
		e.Str("largest_subtree", h.Subtree).Int64("subtree_bytes", h.SubtreeBytes)
	}
	if h.Client != "" {
		e.Str("largest_client", h.Client).Int64("client_bytes", h.ClientBytes)
	}
	if h.Session != 0 {
		e.Str("session", fmt.Sprintf("0x%x", h.Session))
	}
	return e
}
