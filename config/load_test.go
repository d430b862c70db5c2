package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

// TestSampleHasTheDefaults: the file must contain every key with its default.
func TestSampleHasTheDefaults(t *testing.T) {
	got, err := parse("sample.toml", Sample)
	require.NoError(t, err)
	if want := Defaults(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	lines := keyLines(completeSample())
	for _, s := range got.settings() {
		if lines[s.key] == 0 {
			t.Errorf("sample.toml does not contain %s", s.key)
		}
	}
	if p := got.Validate(nil); p != nil {
		t.Errorf("Validate: %v", p)
	}
}

// TestPackagedSettings: the file in the packages is the sample with all keys commented out, so its tables are empty.
func TestPackagedSettings(t *testing.T) {
	text := regexp.MustCompile(`(?m)^[a-z_]+ = `).ReplaceAll(Sample, []byte("#$0"))
	if got, err := parse("server.toml", text); err != nil || !reflect.DeepEqual(got, Defaults()) {
		t.Errorf("got %+v, %v, want the defaults", got, err)
	}
}

// TestEverySettingHasAKey: without a key, a file could not set the field.
func TestEverySettingHasAKey(t *testing.T) {
	c := Defaults()
	// only a zoo.cfg sets the first five
	reached := map[any]bool{&c.DataLogDir: true, &c.PurgeInterval: true, &c.DynamicFile: true, &c.DynamicText: true, &c.ServerZero: true, &c.Numbered: true}
	reached[&c.DataSet] = true
	reached[&c.EnforceAuthSet] = true
	reached[&c.AccessFileSet] = true
	reached[&c.SnapshotCountSet] = true
	reached[&c.SnapshotBytesSet] = true
	reached[&c.ResultHistoryBytesSet] = true
	reached[&c.NoAutocreate] = true // only a zoo.cfg sets it
	reached[&c.ServerLogin] = true  // only a zoo.cfg sets it
	reached[&c.PreferIPv4] = true   // only a zoo.cfg sets it
	reached[&c.Unmet] = true
	reached[&c.SASL.NamesByDefault] = true // only a zoo.cfg sets it
	reached[&c.TextOnly] = true            // only a check sets it
	for _, s := range c.settings() {
		reached[s.field] = true
	}
	for _, v := range []reflect.Value{reflect.ValueOf(c).Elem(), reflect.ValueOf(&c.Log).Elem(),
		reflect.ValueOf(&c.SASL).Elem(), reflect.ValueOf(&c.X509).Elem(), reflect.ValueOf(&c.Timing).Elem()} {
		for i := range v.NumField() {
			if f := v.Field(i); f.CanInterface() && f.Kind() != reflect.Struct && !reached[f.Addr().Interface()] {
				t.Errorf("%s.%s has no key", v.Type(), v.Type().Field(i).Name)
			}
		}
	}
}

func TestLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "zabkeeper.toml")
	text := "id = 3\nnodes = \"nodes.table\"\ntick_time = \"1500ms\"\nfour_letter_words = [\"*\"]\ntiming.ping = " +
		"\"20ms\"\n[log]\nformat = \"json\"\n[admin_tls]\ntrusted = \"ca.pem\"\n"
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	got, err := Load(path)
	require.NoError(t, err)
	want := Defaults()
	want.Numbered = true
	want.ID, want.Nodes, want.TickTime, want.FourLetterWords = 3, filepath.Join(filepath.Dir(path),
		"nodes.table"), 1500*time.Millisecond, []string{"*"}
	want.AdminTLS.Trusted = filepath.Join(filepath.Dir(path), "ca.pem")
	want.Timing.Ping, want.Log.Format = 20*time.Millisecond, "json"
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if least, most := got.SessionTimeouts(); least != 3*time.Second || most != 30*time.Second {
		t.Errorf("SessionTimeouts: got %v, %v", least, most)
	}
	if _, err := Load(path + "x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: got %v", err)
	}
	if _, err := LoadTable(path + "x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing table: got %v", err)
	}
}

// TestPasswordsAreNotShown: messages end up in logs.
func TestPasswordsAreNotShown(t *testing.T) {
	for _, text := range []string{"[sasl]\nsuper_password = hunter2", "[sasl]\nsuper_password = 9hunter", "[sasl.users]\nbob = hunter2",
		"[sasl]\nusers = { bob = hunter2 }", "[tls]\npassword = \"hunter2", "[sasl]\nsuper_password = [\"hunter2\"]"} {
		if _, err := parse("f", []byte(text)); err == nil || strings.Contains(err.Error(), "hunter") || !strings.HasPrefix(err.Error(), "f:2: ") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestLoadMistakes(t *testing.T) {
	tests := []struct{ text, want string }{
		{"id =", "f:1: "},
		{"# x\ntick_tme = \"2s\"", `f:2: "tick_tme": unknown key; did you mean tick_time?`},
		{"[timing]\npong = \"1s\"", `f:2: "timing.pong": unknown key; did you mean timing.ping?`},
		{"[tls]\ncert = \"x\"", `f:2: "tls.cert": unknown key`},
		{"\ndata = \"~/zk\"", `f:2: "data = ~/zk": only a shell replaces ~ and variables; write the whole path`},
		{"\n[log]\nnodes = \"x\"", `f:3: "log.nodes": unknown key; move nodes above the first [section], line 2`},
		{"[timing]\nlevel = \"info\"", `f:2: "timing.level": unknown key; move level below [log]`},
		{"[tls]\nenabled = true", `unknown key; remove it: an address turns this section on`},
		{"[admin]\nwrite = true\n[log]\n[admin]\naddress = \"x\"", "f:4: Key 'admin' has already been defined.; line 1 has it already"},
		{"data = \"/gr\xfcn\"", "save the file as UTF-8"},
		{"[log]\nlevel = info", `write level = "info"`},
		{"id = two", "write a number from 0"},
		{"nodes: x", "write KEY = VALUE, or [SECTION]"},
		{"data = \"C:\\data\"", `write \ as \\`},
		{"client_port = 2181", "did you mean client_address?"},
		{"server_tls = true", "this is a section: write [server_tls]"},
		{"id\u00a0= 1", "this line has a no-break space"},
		{"maxClientCnxns = 100", `this is a key of zoo.cfg; its counterpart here is max_client_connections`},
		{"[log]\nmaxClientCnxns = 100", `its counterpart here is max_client_connections`},
		{"jute.maxbuffer = 100", `its counterpart here is frame_bytes_max`},
		{"4lw.commands.whitelist=*", `its counterpart here is four_letter_words`},
		{"syncLimit = 5", `its counterpart here is timing.sync_limit`},
		{"autopurge.purgeInterval = 1", `this server does not need it`},
		{"server.1=a:2888:3888", `list the servers in a node table`},
		{"[cloud]", `"cloud": unknown key`},
		{"tick_time = 2000", `f:1: "tick_time = 2000": not a duration; write a duration like "2s"`},
		{"tick_time = \"2000\"", "not a duration"},
		{"tick_time = \"0s\"", "out of range"},
		{"id = -1", "out of range; write a number from 0 to 2147483647"},
		{"id = \"1\"", "not a whole number, but text in quotation marks"},
		{"id = 1.5", "not a whole number"},
		{"skip_acl = \"yes\"", "not true or false"},
		{"data = 5", "not a string"},
		{"four_letter_words = \"srvr\"", "not a list of strings"},
		{"four_letter_words = [1]", "not a list of strings"},
		{"[log]\nlevel = \"loud\"", "not one of the choices; write one of trace, debug"},
		{"log = 5", `"log": unknown key`},
		{strings.Repeat("#", settingsBytesMax+1), "the limit is"},
		{strings.Repeat("a.", settingsBytesMax/2-10) + "b=1", "unknown key"},
		{"[[timing]]\nping = \"1s\"", `"timing": unknown key`},
	}
	for _, test := range tests {
		_, err := parse("f", []byte(test.text))
		if p, ok := errors.AsType[Problems](err); !ok || len(p) != 1 || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%.60q: got %v, want %s", test.text, err, test.want)
		}
	}
	_, err := parse("f", []byte("id = -1\nx = 1\ntick_time = 5\n"))
	if p, _ := errors.AsType[Problems](err); len(p) != 3 || p[0].Line != 1 || p[1].Line != 2 || p[2].Line != 3 {
		t.Errorf("got %v, want three problems sorted by line", err)
	}
}

// TestEveryMistakeAtOnce: a typo must not hide settings that contradict each other.
func TestEveryMistakeAtOnce(t *testing.T) {
	_, err := parse("f", []byte("min_session_timeout = \"1h\"\nmax_session_timeout = \"1s\"\nfour_letter_words = "+
		"[\"status\"]\nfoo = 1\n"))
	const want = `f:1: "min_session_timeout = 1h0m0s": longer than max_session_timeout = 1s; make it shorter
f:3: "four_letter_words: status": not a four-letter word; write words like "srvr", or "*" for all
f:4: "foo": unknown key; remove it`
	if err == nil || err.Error() != want {
		t.Errorf("got\n%v\nwant\n%s", err, want)
	}
}

func TestValidate(t *testing.T) {
	table, err := ParseTable("nodes", []byte("1 a 1 2 3\n2 b 1 2 3\n3 c 1 2 3\n"))
	require.NoError(t, err)
	tests := []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) { c.ID = 4 }, "not in the node table; set id to one of 1, 2, 3"},
		{func(c *Config) { c.Data = "" }, "the data directory is missing"},
		{func(c *Config) { c.MinSessionTimeout = time.Hour }, "longer than max_session_timeout = 40s"},
		{func(c *Config) { c.ClientAddress = "2181" }, "not host:port"},
		{func(c *Config) { c.SuperDigest = "x" }, "not super:DIGEST"},
		{func(c *Config) { c.FourLetterWords = []string{"status"} }, "not a four-letter word"},
		{func(c *Config) { c.Timing.QuorumTimeout = c.Timing.FollowTimeout }, "must step down before"},
		{func(c *Config) { c.Timing.Ping = c.Timing.PeerTimeout / 2 }, "two pings"},
		{func(c *Config) { c.Timing.Heartbeat = c.Timing.LinkTimeout }, "two heartbeats"},
		{func(c *Config) { c.Timing.PenaltyMin = 2 * c.Timing.PenaltyMax }, "longer than timing.penalty_max"},
	}
	for _, test := range tests {
		c := Defaults()
		test.change(c)
		if p := c.Validate(table); len(p) == 0 || !strings.Contains(p.Error(), test.want) {
			t.Errorf("got %v, want %s", p, test.want)
		}
	}
	if p := Defaults().Validate(table); p != nil {
		t.Errorf("defaults: got %v", p)
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(Sample)
	f.Add([]byte("a.b.c = {d = [1, {e = 2}]}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var c *Config
		var err error
		if n := allocation.Bytes(func() { c, err = parse("fuzz", text) }); n > allocationCeiling(len(text)) {
			t.Errorf("%d bytes allocated for an input of %d", n, len(text))
		}
		if (c == nil) == (err == nil) {
			t.Fatalf("got %v, %v", c, err)
		}
		if err == nil {
			_ = c.Validate(nil)
		}
	})
}

// allocationCeiling returns how much memory it may take to read n bytes of text. There may be a problem,
// with a message of a full sentence, for every few bytes.
func allocationCeiling(n int) uint64 { return uint64(4096*n + 1<<20) }

// parse is Load for a text, without other files.
func parse(name string, text []byte) (*Config, error) {
	c := Defaults()
	lines, problems, err := c.assignAll(name, text)
	if err == nil {
		err = c.check(name, lines, problems)
	}
	if err != nil {
		return nil, err
	}
	c.Numbered, c.TLS.ClientsSet = false, false
	c.DataSet = false
	c.SnapshotCountSet = false
	c.SnapshotBytesSet = false
	c.ResultHistoryBytesSet = false
	return c, nil
}

func TestInclude(t *testing.T) {
	dir := t.TempDir()
	load := func(included string) (*Config, error) {
		for name, text := range map[string]string{"more.toml": included,
			"server.toml": "include = \"more.toml\"\nenforce_auth = [\"sasl\"]\nreap_max = 1\nvoters_min = 3"} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		return Load(filepath.Join(dir, "server.toml"))
	}
	c, err := load("reap_max = 2\n[sasl.users]\nanna = \"secret\"")
	if err != nil || c.ReapMax != 2 || c.VotersMin != 3 || c.SASL.Users["anna"] != "secret" {
		t.Errorf("got %+v, %v", c, err)
	}
	for included, want := range map[string]string{
		"\nreap_max = -1":         "more.toml:2",
		"reap_max =":              "more.toml:1",
		`include = "server.toml"`: "cannot include another one",
		"":                        "there are no users",
	} {
		if _, err := load(included); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v", included, err)
		}
	}
}

func TestIncludeAddsUsers(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"server.toml": "include = \"more.toml\"\n[sasl.users]\nanna = \"kept\"\nbob = \"old\"",
		"more.toml":   "[sasl.users]\nbob = \"new\"",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	c, err := Load(filepath.Join(dir, "server.toml"))
	require.NoError(t, err)
	if users := c.SASL.Users; users["anna"] != "kept" || users["bob"] != "new" {
		t.Errorf("got %v", users)
	}
}
