package monitor

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/audit"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

// defaultTraceMask is ZooKeeper's default.
const defaultTraceMask = 306

const notServing = "This ZooKeeper instance is not currently serving requests\n"

func (m *Monitor) setTraceMask(b []byte) string {
	mask := int64(binary.BigEndian.Uint64(b))
	m.traceMask.Store(mask)
	return strconv.FormatInt(mask, 10)
}

// checkSettingsAllowClients is the answer to ruok. Charts take that for readiness, so a rolling restart would otherwise spread an
// omission to all servers.
func (m *Monitor) checkSettingsAllowClients() error {
	if m.standIn != nil || m.engine.Omission() == "" {
		return nil
	}
	return errors.New("this server serves no clients: " + m.engine.Omission())
}

func (m *Monitor) answerFourLetterWord(word string, c *clients.Conn) string {
	switch word {
	case "ruok":
		if err := m.checkSettingsAllowClients(); err != nil {
			return err.Error() + "\n"
		}
		return "imok"
	case "isro":
		return [...]string{
			state.Closed:    "null",
			state.ReadWrite: "rw",
			state.ReadOnly:  "ro",
			state.Hidden:    "null",
			state.Mirrored:  "ro",
		}[m.status().Mode]
	case "gtmk":
		return strconv.FormatInt(m.traceMask.Load(), 10)
	case "envi":
		return Environment(m.opt.Version)
	case "self":
		return m.answerSelf(c)
	case "roll":
		return m.answerRollCall(c)
	}
	if m.status().Mode == state.Closed {
		return notServing
	}
	if refusal := m.znodeListingRefusal(word, c); refusal != "" {
		return refusal
	}
	switch word {
	case "srvr":
		return m.srvrHeading() + m.srvrStatistics()
	case "stat":
		return m.srvrHeading() + m.statClientList(c) + m.srvrStatistics()
	case "mntr":
		return m.answerMntr()
	case "conf":
		return m.answerConf()
	case "cons":
		return m.answerCons()
	case "crst":
		m.resetConnectionStats()
		return "Connection stats reset.\n"
	case "srst":
		m.resetStats()
		return "Server stats reset.\n"
	case "dirs":
		snapshots, log := m.dirBytes()
		return fmt.Sprintf("datadir_size: %d\nlogdir_size: %d\n", snapshots, log)
	case "dump":
		return m.answerDump()
	case "wchs", "wchc", "wchp":
		return m.answerWatchCommand(word)
	case "hash":
		return m.answerHash()
	}
	return ""
}

// answerHash lists digests by zxid. They cannot be compared with ZooKeeper's.
func (m *Monitor) answerHash() string {
	m.state.RLock()
	digests := m.state.Current().Tree.NotedDigests()
	m.state.RUnlock()
	var b strings.Builder
	for _, d := range digests {
		fmt.Fprintf(&b, "%x: %d\n", uint64(d.Zxid), int64(d.Digest))
	}
	return b.String()
}

// answerConf returns the settings, and the members of the current configuration.
func (m *Monitor) answerConf() string {
	var lines []string
	snapshots, log := m.dirBytes()
	for _, line := range m.opt.Conf {
		lines = append(lines, m.withCurrentPeerType(line))
		switch key, _, _ := strings.Cut(line, "="); key {
		case "dataDir":
			lines = append(lines, fmt.Sprintf("dataDirSize=%d", snapshots))
		case "dataLogDir":
			lines = append(lines, fmt.Sprintf("dataLogSize=%d", log))
		}
	}
	settings := strings.Join(lines, "\n") + "\n"
	switch {
	case m.isStandalone():
		return settings
	case m.opt.MemberList.ZooKeeper == nil:
		return settings + "membership: \n" + m.memberList() + "\n"
	case m.status().Mode == state.ReadOnly: // ZooKeeper omits the members here; it also ends their list without a newline
		return settings
	}
	return settings + "membership: \n" + m.memberList()
}

// withCurrentPeerType corrects the line peerType of the settings if the cluster's configuration gives this server another role.
func (m *Monitor) withCurrentPeerType(line string) string {
	if !strings.HasPrefix(line, "peerType=") {
		return line
	}
	switch m.role() {
	case role.Observer:
		return "peerType=1"
	case role.Leader, role.Follower:
		return "peerType=0"
	default:
		return line
	}
}

// memberList returns the current members as the word conf and the admin commands show them.
func (m *Monitor) memberList() string {
	lines := slices.Clone(m.status().Self.Members)
	m.runInLoop(func(r *replica.Replica) {
		if cfg := r.Core().Configuration(); cfg != nil {
			for _, m := range cfg.Members {
				lines = append(lines, m.Line())
			}
			lines = append(lines, fmt.Sprintf("version=%x", uint64(r.State().ConfigZxid)))
		}
	})
	text := strings.Join(lines, "\n")
	if m.opt.MemberList.ZooKeeper == nil {
		// No client connects to the addresses in these replies, so they are shown unchanged.
		return text
	}
	return m.opt.MemberList.Show(text, memberlist.Client{})
}

// srvrHeading returns the first lines of srvr and stat.
func (m *Monitor) srvrHeading() string {
	s := "Zookeeper version: " + m.opt.Version + "\n"
	if m.status().Mode == state.ReadOnly {
		s += "READ-ONLY mode; serving only read-only clients\n"
	}
	return s
}

func (m *Monitor) srvrStatistics() string {
	status := m.status()
	requests := m.requestStats()
	nodes := m.znodeCount()
	l := requests.latency
	s := fmt.Sprintf("Latency min/avg/max: %d/%s/%d\n", l.Min.Milliseconds(), formatDecimal(l.MeanMillis()), l.Max.Milliseconds())
	s += fmt.Sprintf("Received: %d\nSent: %d\n", requests.traffic.Received, requests.traffic.Sent)
	s += fmt.Sprintf("Connections: %d\nOutstanding: %d\n", status.Clients, requests.outstanding)
	s += fmt.Sprintf("Zxid: %s\nMode: %s\nNode count: %d\n", status.Applied, status.role(), nodes)
	if status.role() == role.Leader {
		last, shortest, longest := m.proposalSizes()
		s += fmt.Sprintf("Proposal sizes last/min/max: %d/%d/%d\n", last, shortest, longest)
	}
	return s + m.srvrWarningLines(&status)
}

// srvrWarningLines returns the lines that ZooKeeper does not have. They come last, because monitoring agents read the others by position.
func (m *Monitor) srvrWarningLines(status *Status) (s string) {
	if why := cmp.Or(m.mirrorWaitReason(), status.Waiting); why != "" {
		s += "Waiting: " + why + "\n"
	}
	if why := cmp.Or(status.problem, m.operatorWarning()); why != "" {
		s += "Warning: " + why + "\n"
	}
	for _, c := range m.certificateExpiries() {
		if c.Due {
			s += "Warning: " + c.String() + "\n"
		}
	}
	return s
}

// formatDecimal writes at least one and at most four digits after the decimal point.
func formatDecimal(v float64) string {
	s := strings.TrimRight(fmt.Sprintf("%.4f", v), "0")
	if strings.HasSuffix(s, ".") {
		s += "0"
	}
	return s
}

// Environment returns the reply to the four-letter word "envi".
func Environment(version string) string {
	host, _ := os.Hostname()
	var b strings.Builder
	b.WriteString("Environment:\n")
	home, _ := os.UserHomeDir()
	dir, _ := os.Getwd()
	fmt.Fprintf(&b, "zookeeper.version=%s\nhost.name=%s\njava.version=none\ngo.version=%s\nos.name=%s\nos.arch=%s\nos.version=%s\n"+
		"user.name=%s\nuser.home=%s\nuser.dir=%s\n", version, host, runtime.Version(), runtime.GOOS, runtime.GOARCH,
		kernelVersion(), audit.UserName(), home, dir)
	return b.String()
}

func (m *Monitor) answerDump() string {
	var b strings.Builder
	m.dumpSessions(&b)
	fmt.Fprintf(&b, "Connections dump:\nConnections Sets (1)/(%d):\n", m.status().Clients)
	for _, c := range m.conns() {
		i := c.Info()
		fmt.Fprintf(&b, "\tip: /%s sessionId: 0x%x\n", i.Remote, i.Session)
	}
	return b.String()
}

func (m *Monitor) dumpSessions(b *strings.Builder) {
	expires := m.role().Leads()
	m.state.RLock()
	defer m.state.RUnlock()
	t := m.state.Current().Tree
	b.WriteString("SessionTracker dump:\n")
	local := m.opt.LocalSessions || m.status().Mode == state.ReadOnly
	if local {
		sessions := m.clients.LocalSessions()
		writeSessionList(b, "Local", sessions)
	}
	sessions := slices.Collect(t.SessionsAfter(0))
	if expires {
		if local {
			b.WriteString("Global ")
		}
		writeSessionsByTimeout(b, sessions)
	} else {
		writeSessionList(b, "Global", sessions)
	}
	owners, lines := 0, strings.Builder{}
	for _, s := range sessions {
		if paths := t.Ephemerals(s.ID); len(paths) > 0 {
			owners++
			fmt.Fprintf(&lines, "0x%x:\n\t%s\n", s.ID, strings.Join(paths, "\n\t"))
		}
	}
	fmt.Fprintf(b, "ephemeral nodes dump:\nSessions with Ephemerals (%d):\n%s", owners, lines.String())
}

func writeSessionList(b *strings.Builder, kind string, sessions []tree.Session) {
	fmt.Fprintf(b, "%s Sessions(%d):\n", kind, len(sessions))
	for _, s := range sessions {
		fmt.Fprintf(b, "0x%x\t%dms\n", s.ID, s.TimeoutMs)
	}
}

// writeSessionsByTimeout lists sessions in the format that ZooKeeper uses on the server that expires sessions. ZooKeeper has one set
// for each expiry time; here there is one for each timeout.
func writeSessionsByTimeout(b *strings.Builder, sessions []tree.Session) {
	sets := map[int32][]uint64{}
	for _, s := range sessions {
		sets[s.TimeoutMs] = append(sets[s.TimeoutMs], s.ID)
	}
	fmt.Fprintf(b, "Session Sets (%d)/(%d):\n", len(sets), len(sessions))
	for _, timeout := range slices.Sorted(maps.Keys(sets)) {
		fmt.Fprintf(b, "%d expire after %d ms of silence:\n", len(sets[timeout]), timeout)
		for _, id := range sets[timeout] {
			fmt.Fprintf(b, "\t0x%x\n", id)
		}
	}
}

// dataWatch is one entry of the data-watch table.
type dataWatch struct {
	path    string
	watcher tree.WatcherID
	session uint64
}

// dataWatches lists the data watches, sorted by the given function. There can be millions, so it releases the locks
// from time to time.
func (m *Monitor) dataWatches(compare func(a, b dataWatch) int) []dataWatch {
	if m.standIn != nil {
		return nil
	}
	_, _, total := m.watchCounts()
	watches := make([]dataWatch, 0, total+total/8)
	lock := func() {
		m.state.RLock()
		m.state.Watches.Lock()
	}
	unlock := func() {
		m.state.Watches.Unlock()
		m.state.RUnlock()
	}
	lock()
	m.state.Current().Watches.ForEachDataWatch(func(path string, id tree.WatcherID) {
		watches = append(watches, dataWatch{path: path, watcher: id})
	}, func() { unlock(); lock() })
	unlock()
	sessions := map[tree.WatcherID]uint64{}
	for i := range watches {
		w := &watches[i]
		session, cached := sessions[w.watcher]
		if !cached {
			session = m.clients.SessionOf(w.watcher)
			sessions[w.watcher] = session
		}
		w.session = session
	}
	slices.SortFunc(watches, compare)
	return watches
}

func byPath(a, b dataWatch) int {
	return cmp.Or(strings.Compare(a.path, b.path), cmp.Compare(a.session, b.session))
}

func bySession(a, b dataWatch) int {
	return cmp.Or(cmp.Compare(a.session, b.session), strings.Compare(a.path, b.path))
}

// answerWatchCommand lists watches. It escapes the paths, because a client can watch a path that no znode could have, such as
// one with newlines or terminal escape sequences.
func (m *Monitor) answerWatchCommand(word string) string {
	if word == "wchs" {
		conns, paths, total := m.watchCounts()
		return fmt.Sprintf("%d connections watching %d paths\nTotal watches:%d\n", conns, paths, total)
	}
	order := byPath
	if word == "wchc" {
		order = bySession
	}
	watches := m.dataWatches(order)
	var b strings.Builder
	for i, w := range watches {
		head, item := wording.PrintableLine(w.path), fmt.Sprintf("0x%x", w.session)
		same := i > 0 && watches[i-1].path == w.path
		if word == "wchc" {
			head, item, same = item, head, i > 0 && watches[i-1].session == w.session
		}
		if !same {
			b.WriteString(head + "\n")
		}
		b.WriteString("\t" + item + "\n")
	}
	return b.String() + "\n"
}
