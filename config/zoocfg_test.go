package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

const ensemble = `# The number of milliseconds of each tick
tickTime=2500
initLimit=10
syncLimit=5
dataDir=/data
clientPort=2181
maxClientCnxns=0
autopurge.snapRetainCount=5
autopurge.purgeInterval=1
4lw.commands.whitelist=stat, ruok,*
admin.enableServer=false
skipACL=yes
jute.maxbuffer=4194304
snapCount = 5000
DigestAuthenticationProvider.superDigest=super\:abc=
DigestAuthenticationProvider.digestAlg=SHA-256
my.own.key=1
maxClientCnxn=9
server.1=zoo1:2888:3888
server.2=zoo2.example.com:2888:3888:participant;0.0.0.0:2182
server.3=[2001:db8::3]:2888:3888:observer;[::]:2183
group.1=1:2
weight.2=3
`

func readerOf(all map[string]string) func(string) ([]byte, error) {
	return func(path string) ([]byte, error) {
		if text, ok := all[path]; ok {
			return []byte(text), nil
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}
}

func TestZooCfgEnsemble(t *testing.T) {
	c, table, warnings, err := parseZooCfg("zoo.cfg", []byte(ensemble), readerOf(map[string]string{"/data/myid": "1\n"}))
	require.NoError(t, err)
	want := Defaults()
	want.ReconfigEnabled, want.VotersMin = false, 2
	want.ID, want.Data, want.TickTime, want.ClientAddress = 1, "/data", 2500*time.Millisecond, ":2181"
	want.MaxClientConnections, want.SnapshotsKept, want.SnapshotCount, want.FrameBytesMax = 0, 5, 5000, 4<<20
	want.SnapshotCountSet = true
	want.EnforceQuota, want.ReapMax = false, 10_000
	want.PurgeInterval = time.Hour
	want.Timing.InitLimit, want.Timing.SyncLimit = 10*want.TickTime, 5*want.TickTime
	want.FourLetterWords, want.SkipACL = []string{"stat", "ruok", "*"}, true
	want.SuperDigest, want.DigestAlgorithm = "super:abc=", "SHA256"
	if !reflect.DeepEqual(c, want) {
		t.Errorf("got %+v, want %+v", c, want)
	}
	text := "1 zoo1 3888 2888 - group=1\n2 zoo2.example.com 3888 2888 2182 weight=3 group=1\n3 2001:db8::3 3888 2888 " +
		"2183 role=observer\n"
	if table.Text() != text {
		t.Errorf("table: got\n%swant\n%s", table.Text(), text)
	}
	var got []string
	for _, w := range warnings {
		got = append(got, w.String())
	}
	all := strings.Join(got, "\n")
	for _, want := range []string{`zoo.cfg:17: "my.own.key=1": unknown key`,
		`"maxClientCnxn=9": unknown key; did you mean maxClientCnxns?`} {
		if !strings.Contains(all, want) {
			t.Errorf("warnings: got\n%s\nwant %s", all, want)
		}
	}
	if p := c.Validate(table); p != nil {
		t.Errorf("Validate: %v", p)
	}
	c, _, _, err = parseZooCfg("zoo.cfg", []byte(ensemble), readerOf(map[string]string{"/data/myid": "2"}))
	if err != nil || c.ClientAddress != "0.0.0.0:2182" {
		t.Errorf("server 2: got %+v, %v, want its server line's client port", c, err)
	}
}

func TestZooCfgStandalone(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "zoo.cfg")
	err := os.WriteFile(path, []byte("dataDir="+dir+"\nclientPort=2191\nclientPortAddress=127.0.0.1\n"),
		0o600)
	require.NoError(t, err)
	c, table, warnings, err := Launch{}.LoadZooCfg(path)
	if err != nil || len(warnings) != 0 || c.ClientAddress != "127.0.0.1:2191" ||
		table.Text() != "1 127.0.0.1 - - 2191\n" {
		t.Errorf("got %+v, %+v, %v, %v", c, table, warnings, err)
	}
	// With one server line, myid is not needed: the number is that of the line.
	text := "dataDir=/data\nclientPort=2181\nserver.7=h:1:2\nlocalSessionsEnabled=true\n"
	c, _, _, err = parseZooCfg("z", []byte(text), readerOf(nil))
	if err != nil || c.ID != 7 || c.LocalSessions.Enabled {
		t.Errorf("one server line: got %+v, %v", c, err)
	}
	c, _, _, err = parseZooCfg("z", []byte(text+"standaloneEnabled=false\n"), readerOf(nil))
	if err != nil || !c.LocalSessions.Enabled {
		t.Errorf("an ensemble of one server: got %+v, %v", c, err)
	}
}

func TestZooCfgDynamicFile(t *testing.T) {
	text := "dataDir=/data\ndynamicConfigFile=/etc/zoo.dynamic.1\n"
	dynamic := "server.1=a:1:2:participant;2181\nserver.2=b:1:2:participant;2181\nserver.3=c:1:2:participant;2181\n"
	c, table, warnings, err := parseZooCfg("z", []byte(text),
		readerOf(map[string]string{"/data/myid": "3", "/etc/zoo.dynamic.1": dynamic}))
	if err != nil || len(warnings) != 0 || c.ID != 3 || c.ClientAddress != ":2181" || len(table.Rows) != 3 {
		t.Errorf("got %+v, %+v, %v, %v", c, table, warnings, err)
	}
}

func TestZooCfgMistakes(t *testing.T) {
	const base = "dataDir=/data\nclientPort=2181\n"
	const servers = base + "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	tests := []struct{ text, myid, want string }{
		{"clientPort=2181\n", "1", "the data directory is missing; set dataDir"},
		{"dataDir=/data\n", "1", "the client port is missing; set clientPort"},
		{"dataDir=/data\nclientPortAddress=a\n", "1", "clientPortAddress without clientPort"},
		{"dataDir=/data\nclientPort=x\n", "1", "not a number"},
		{"dataDir=/data\nclientPort=-1\n", "1", "not a port"},
		{servers, "", "/data/myid: "},
		{servers, "one", `/data/myid:1: "one": not a server number`},
		{servers, "4", "no line server.4 exists"},
		{base + "server.1=a:1:2:king\n", "1", "unknown role: king"},
		{base + "server.1=a:1\n", "1", "not an address with two ports"},
		{base + "server.x=a:1:2\n", "1", "not a server number"},
		{base + "server.1=a:1:1\n", "1", "leader_port is the same as server_port"},
		{base + "server.1=a:1:0\n", "1", "not a port for electionPort"},
		{base + "server.1=a:1:2:observer\n", "1", "no voters"},
		{base + "tickTime=fast\n", "1", `z:3: "tickTime=fast": not a number`},
		{base + "tickTime=0\n", "1", "out of range"},
		{base + "sslQuorum=yes\n", "1", "not true or false"},
		{base + "minSessionTimeout=60000\nmaxSessionTimeout=1000\n", "1", "longer than max_session_timeout"},
		{base + "peerType=king\n", "1", "not a role"},
		{base + "dynamicConfigFile=/none\n", "1", "correct dynamicConfigFile"},
		{servers + "group.1=1:9\n", "1", "server 9 does not exist"},
		{servers + "weight.9=1\n", "1", "invalid weight or unknown server"},
	}
	for _, test := range tests {
		all := map[string]string{}
		if test.myid != "" {
			all["/data/myid"] = test.myid
		}
		_, _, _, err := parseZooCfg("z", []byte(test.text), readerOf(all))
		if p, ok := errors.AsType[Problems](err); !ok || len(p) != 1 || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: got %v, want one problem: %s", test.text, err, test.want)
		}
	}
}

// TestZooCfgToleratesWhatWorksInZooKeeper: the server must start with an unmodified file.
func TestZooCfgToleratesWhatWorksInZooKeeper(t *testing.T) {
	text := "dataDir=/data\nclientPort=2181\nsnapCount=1\nsnapSizeLimitInKb=0\ntxnLogSizeLimitInKb=-1\n" +
		"minSessionTimeout=-1\n" +
		"jute.maxbuffer=104857600\nclientPort=2182\nserver.1=0.0.0.0:2888:3888\nssl.keyStore.location=/x\n"
	c, _, warnings, err := parseZooCfg("z", []byte(text), readerOf(map[string]string{"/data/myid": "1"}))
	if err != nil || c.SnapshotCount != 2 || c.SnapshotBytes != 1<<40 || c.SegmentBytes != 64<<20 ||
		c.FrameBytesMax != 15<<20 || c.ClientAddress != ":2182" {
		t.Errorf("got %+v, %v", c, err)
	}
	if len(warnings) != 3 {
		t.Errorf("got %d warnings, want 3: %v", len(warnings), warnings)
	}
}

// TestZooCfgOfProduction: common keys must not cause warnings, unless their effect is lost.
func TestZooCfgOfProduction(t *testing.T) {
	text := "dataDir=/data\ndataLogDir=/log\ninitLimit=10\nsyncLimit=5\nautopurge.purgeInterval=12h\nforceSync=yes\n" +
		"leaderServes=yes\naudit.enable=false\n" +
		"server.1=a:1:2;2181;2281\nserver.2=b:1:2;2181;b:2281\nserver.3=c:1:2;;2281\ngroup.1=1:2:3\nweight.1=5\n" +
		"weight.2=5\nweight.3=5\n"
	keys := filepath.Join(t.TempDir(), "k.pem")
	require.NoError(t, os.WriteFile(keys, nil, 0o600))
	text += "ssl.keyStore.location=" + keys + "\n"
	for id, want := range map[string][2]string{"1": {":2181", ":2281"}, "2": {":2181", "b:2281"}, "3": {":2281", ""}} {
		c, table, warnings, err := parseZooCfg("z", []byte(text), readerOf(map[string]string{"/data/myid": id}))
		if err != nil || len(warnings) > 0 || table.Row(1).Weight != 5 || c.DataLogDir != "/log" ||
			c.ClientAddress != want[0] || c.TLS.Address != want[1] || c.TLS.Required != (id == "3") {
			t.Errorf("server %s: got %+v, %v, %v", id, c, warnings, err)
		}
	}
	for line, want := range map[string]string{"leaderServes=no": "the leader serves clients as well",
		"IPAuthenticationProvider.usexforwardedfor=true": "address of the connection", "initLimt=10": "unknown key"} {
		if _, warnings, err := parseZooCfgWith(line + "\n"); err != nil || len(warnings) != 1 ||
			!strings.Contains(warnings[0].String(), want) {
			t.Errorf("%s: got %v, %v", line, warnings, err)
		}
	}
	_, warnings, err := parseZooCfgWith("ssl.keyStore.password=secret\nssl.keyStore.password=secret\nssl.keyStorePassword=secret\n")
	if err != nil || len(warnings) != 2 || strings.Contains(Problems(warnings).Error(), "secret") {
		t.Errorf("passwords: got %v, %v", warnings, err)
	}
	_, _, err = parseZooCfgWith("minSessionTimeout=9000\nmaxSessionTimeout=1000\nsslQuorum=true\nserver.1=a:1:2\n")
	for _, want := range []string{`z:3: "minSessionTimeout = 9s": `, `z: "ssl.quorum.keyStore.location": `} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, _, err := parseZooCfgWith("autopurge.purgeInterval=often\n"); err == nil {
		t.Error("autopurge.purgeInterval=often was accepted")
	}
}

func TestAdminServerInZooCfg(t *testing.T) {
	for lines, want := range map[string]Admin{
		"":                          {Commands: "/commands"},
		"admin.enableServer=true\n": {Address: ":8080", Commands: "/commands", Snapshot: true, Restore: true},
		"admin.enableServer=true\nadmin.restore.enabled=false\nadmin.serverPort=8081\nadmin.serverAddress=127.0.0.1\n" +
			"admin.commandURL=/zk\n": {Address: "127.0.0.1:8081", Commands: "/zk", Snapshot: true},
	} {
		if c, warnings, err := parseZooCfgWith(lines); err != nil || len(warnings) > 0 || c.Admin != want {
			t.Errorf("%q: got %+v, %v, %v", lines, c, warnings, err)
		}
	}
	if _, _, err := parseZooCfgWith("admin.enableServer=true\nadmin.forceHttps=true\n"); err == nil {
		t.Error("admin.forceHttps=true was accepted although the admin server has no TLS")
	}
}

// TestHTTPSInZooCfg: the admin server has the servers' certificates, and metrics have their own.
func TestHTTPSInZooCfg(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store.pem")
	require.NoError(t, os.WriteFile(store, nil, 0o600))
	quorum := "admin.enableServer=true\nssl.quorum.keyStore.location=" + store + "\n"
	metrics := "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\nmetricsProvider.ssl.keyStore.location=" + store + "\n"
	for lines, want := range map[string][5]string{ // plain and encrypted, of each, and whose certificates the last one wants
		quorum + "admin.forceHttps=true\nadmin.needClientAuth=true\n":                      {"", "", "", ":8080", "need"},
		quorum + "admin.portUnification=true\n":                                            {"", "", ":8080", ":8080", "none"},
		metrics + "metricsProvider.httpsPort=4443\n":                                       {"", ":4443", "", "", "need"},
		metrics + "metricsProvider.httpPort=4443\nmetricsProvider.httpsPort=4443\n":        {":4443", ":4443", "", "", "need"},
		metrics + "metricsProvider.httpsPort=1\nmetricsProvider.ssl.need.client.auth=no\n": {"", ":1", "", "", "none"},
		metrics: {":7000", "", "", "", "need"},
	} {
		c, warnings, err := parseZooCfgWith(lines)
		if err != nil || len(warnings) > 0 {
			t.Errorf("%q: %v, %v", lines, warnings, err)
			continue
		}
		clients := c.HTTPTLS.Clients
		if c.AdminTLS.Address != "" {
			clients = c.AdminTLS.Clients
		}
		if got := [5]string{c.HTTPAddress, c.HTTPTLS.Address, c.Admin.Address, c.AdminTLS.Address, clients}; got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
	if _, _, err := parseZooCfgWith(strings.Split(metrics, "\n")[0] + "\nmetricsProvider.httpsPort=4443\n"); err == nil {
		t.Error("metrics without the certificate that they have to have")
	}
}

func TestProperties(t *testing.T) {
	text := "# c\n! c\n a = b \r\nc:d\re  f\nlong=x\\\n   y\\\\\nk\\=1=\\u00e9\\tz\\q\nempty\nutf=\u00e4\\\n"
	want := []property{{"a", "b", 3, ""}, {"c", "d", 4, ""}, {"e", "f", 5, ""}, {"long", `xy\`, 6, ""},
		{"k=1", "\u00e9\tzq", 8, ""}, {"empty", "", 9, ""}, {"utf", "\u00e4", 10, ""}}
	if got := parseProperties([]byte(text)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func FuzzZooCfg(f *testing.F) {
	f.Add([]byte(ensemble), []byte("1"))
	f.Add([]byte("aKeyThatResemblesNoOther"), []byte(""))
	f.Add([]byte("a\\u12\\"), []byte(""))
	f.Fuzz(func(t *testing.T, text, myid []byte) {
		read := func(path string) ([]byte, error) { return myid, nil }
		var c *Config
		var table *Table
		var err error
		n := allocation.Bytes(func() { c, table, _, err = parseZooCfg("fuzz", text, read) })
		if n > allocationCeiling(len(text)+len(myid)) {
			t.Errorf("%d bytes allocated for an input of %d", n, len(text)+len(myid))
		}
		if (c == nil) == (err == nil) || (table == nil) == (err == nil) {
			t.Fatalf("got %v, %v, %v", c, table, err)
		}
		if err != nil {
			return
		}
		if p := c.Validate(table); p != nil {
			t.Fatalf("the settings were accepted, but Validate finds: %v", p)
		}
	})
}

func parseZooCfg(name string, text []byte, read func(string) ([]byte, error), flags ...property) (*Config, *Table,
	[]Problem, error) {
	return newZooCfg(name).parse(text, read, flags)
}

// TestZooCfgOperators: a zoo.cfg can say who may manage the cluster without a login. ZooKeeper ignores the line.
func TestZooCfgOperators(t *testing.T) {
	const base = "dataDir=/data\nclientPort=2181\n"
	for line, want := range map[string][]string{"": Defaults().Operators, "operators=\n": nil, "operators=10.0.0.7, ::1\n": {"10.0.0.7", "::1"}} {
		c, _, warnings, err := parseZooCfg("z", []byte(base+line), readerOf(nil))
		if err != nil || len(warnings) != 0 || !slices.Equal(c.Operators, want) {
			t.Errorf("%q: got %+v, %v, %v", line, c, warnings, err)
		}
	}
	if _, _, _, err := parseZooCfg("z", []byte(base+"operators=none\n"), readerOf(nil)); err == nil || !strings.Contains(err.Error(), "not an address or network") {
		t.Errorf("a word: %v", err)
	}
	flag := property{"-Dzookeeper.operators", "", 0, "$JVMFLAGS"}
	if c, _, warnings, err := parseZooCfg("z", []byte(base), readerOf(nil), flag); err != nil || len(warnings) != 0 || len(c.Operators) != 0 {
		t.Errorf("on Java's command line: got %+v, %v, %v", c, warnings, err)
	}
}

func TestWarningsOfUnknownKeysAreCapped(t *testing.T) {
	_, warnings, err := parseZooCfgWith(strings.Repeat("2027-01-05 INFO started\n", 1000) + "initLimt=10\nleaderServes=no\n")
	require.NoError(t, err)
	require.Len(t, warnings, warningsMax+3)
	for _, want := range []string{"further ones are not listed", "did you mean initLimit?", "leaderServes"} {
		require.ErrorContains(t, Problems(warnings), want)
	}
}
