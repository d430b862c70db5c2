package compatibility

import (
	"regexp"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// wantLines checks that the answer to a word has lines that match these patterns, in this order. There may be
// other lines between them.
func wantLines(t *testing.T, s *Server, word string, lines ...string) {
	t.Helper()
	if answer := s.Word(word); !regexp.MustCompile(`(?s)\A(?:.*\n)?` + strings.Join(lines, `\n(?:.*\n)?`) +
		`\n`).MatchString(answer + "\n") {
		t.Errorf("%s: got %q, want lines %q", word, answer, lines)
	}
}

// serverLines are in the answers to both srvr and stat.
var serverLines = []string{`Latency min/avg/max: \d+/\d+\.\d+/\d+`, `Received: \d+`, `Sent: \d+`, `Connections: \d+`,
	`Outstanding: \d+`, `Zxid: 0x[0-9a-f]+`, `Mode: (standalone|leader|follower)`}

var monitoringRows = []row{
	{"ruok", "", func(t *testing.T, s *Server) { equal(t, "ruok", s.Word("ruok"), "imok") }},
	{"srvr", "", func(t *testing.T, s *Server) {
		wantLines(t, s, "srvr", append(append([]string{`Zookeeper version: 3\.[^\n]*, built on [^\n]+`},
			serverLines...), `Node count: \d+`)...)
	}},
	{"stat", "", func(t *testing.T, s *Server) {
		wantLines(t, s, "stat", append([]string{`Zookeeper version: 3\.[^\n]*, built on [^\n]+`, `Clients:`,
			` /127\.0\.0\.1:\d+\[[01]\]\(queued=\d+,recved=\d+,sent=\d+\)`, ``}, serverLines...)...)
	}},
	{"mntr", "", func(t *testing.T, s *Server) {
		answer := s.Word("mntr")
		for line := range strings.Lines(answer) {
			if !regexp.MustCompile(`\Azk_[^\t\n]+\t[^\t\n]+\n\z`).MatchString(line) {
				t.Errorf("mntr: line %q", line)
			}
		}
		for _, key := range []string{"version", "server_state", "avg_latency", "max_latency", "min_latency",
			"packets_received", "packets_sent", "num_alive_connections", "outstanding_requests", "znode_count",
			"watch_count", "ephemerals_count", "approximate_data_size", "open_file_descriptor_count",
			"max_file_descriptor_count", "global_sessions", "local_sessions", "connection_rejected", "uptime",
			"avg_fsynctime", "avg_readlatency", "avg_updatelatency", "max_readlatency", "cnt_updatelatency"} {
			if !strings.Contains("\n"+answer, "\nzk_"+key+"\t") {
				t.Errorf("mntr: no zk_%s", key)
			}
		}
	}},
	{"cons, dump, conf, envi, dirs, crst", "", func(t *testing.T, server *Server) {
		u := connect(t, server)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/e", "", wire.FlagEphemeral)
		wantLines(t, server, "dump", `SessionTracker dump:`, `(Global )?Session( Sets |s)\(\d+\)(/\(\d+\))?:`,
			`ephemeral nodes dump:`, `Sessions with Ephemerals \(\d+\):`, `0x[0-9a-f]+:`,
			`\t`+regexp.QuoteMeta(path)+`/e`, `Connections dump:`,
			`\tip: /127\.0\.0\.1:\d+ sessionId: 0x[0-9a-f]+`)
		wantLines(t, server, "conf", `clientPort=\d+`, `secureClientPort=-1`, `dataDir=[^\n]+`, `dataDirSize=\d+`,
			`dataLogDir=[^\n]+`, `dataLogSize=\d+`, `tickTime=300`, `maxClientCnxns=0`, `minSessionTimeout=600`,
			`maxSessionTimeout=30000`, `serverId=\d+`)
		wantLines(t, server, "envi", `Environment:`, `zookeeper\.version=3\.[^\n]*`, `host\.name=[^\n]+`,
			`java\.version=[^\n]+`, `os\.name=[^\n]+`, `os\.arch=[^\n]+`, `os\.version=[^\n]+`, `user\.name=[^\n]+`,
			`user\.home=[^\n]+`, `user\.dir=[^\n]+`)
		wantLines(t, server, "dirs", `datadir_size: \d+`, `logdir_size: \d+`)
		wantLines(t, server, "cons", ` /127\.0\.0\.1:\d+\[\d+\]\(queued=\d+,recved=\d+,sent=\d+,`+
			`sid=0x[0-9a-f]+,lop=[A-Z0-9]+,est=\d+,to=\d+,lcxid=0x[0-9a-f]+,`+
			`lzxid=0x[0-9a-f]+,lresp=\d+,llat=\d+,minlat=\d+,avglat=\d+,maxlat=\d+\)`)
		// Rows run in parallel, so in another row, this could erase what cons is to show.
		equal(t, "crst", server.Word("crst"), "Connection stats reset.\n")
	}},
	{"wchs, wchc, wchp", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.read(wire.OpGetData, path, true)
		wantLines(t, s, "wchs", `\d+ connections watching \d+ paths`, `Total watches:\d+`)
		wantLines(t, s, "wchc", `0x[0-9a-f]+`, `\t`+regexp.QuoteMeta(path))
		wantLines(t, s, "wchp", regexp.QuoteMeta(path), `\t0x[0-9a-f]+`)
	}},
	{"srst", "", func(t *testing.T, s *Server) {
		equal(t, "srst", s.Word("srst"), "Server stats reset.\n")
	}},
	{"isro", "", func(t *testing.T, s *Server) { equal(t, "isro", s.Word("isro"), "rw") }},
	{"TTL nodes when enabled", "", func(t *testing.T, s *Server) { // in defaultRows the setting is off
		u := connect(t, s)
		equal(t, "createTTL", u.do(wire.OpCreateTTL, ttlRecord(createRowRoot(t, u)+"/t", wire.FlagTTL, 1000)).Err, wire.OK)
	}},
	{"limits of a time to live", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for ttl, want := range map[int64]wire.ErrorCode{0: wire.ErrBadArguments, -1: wire.ErrBadArguments,
			1 << 40: wire.ErrBadArguments, 1<<40 - 1: wire.OK} {
			equal(t, "a time to live", u.do(wire.OpCreateTTL, ttlRecord(path+"/t", wire.FlagTTL, ttl)).Err, want)
		}
	}},
	{"sequential TTL nodes", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for range 2 {
			equal(t, "createTTL", u.do(wire.OpCreateTTL, ttlRecord(path+"/t-", wire.FlagSequentialTTL, 1<<40-1)).Err, wire.OK)
		}
		equal(t, "names", u.children(path), []string{"t-0000000000", "t-0000000001"})
	}},
	{"system nodes", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, path := range []string{"/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
			equal(t, path, u.read(wire.OpGetData, path, false), wire.OK)
		}
		equal(t, "ACL of the configuration", u.acl("/zookeeper/config"), []string{"1 world:anyone"})
	}},
}
