package config

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fromContainer translates an environment and parses the result.
func fromContainer(t *testing.T, environment ...string) (*Container, *Config, *Table) {
	t.Helper()
	secrets := readerOf(map[string]string{"/run/secrets/passwords": "one,t\"wo\n"})
	box, err := FromEnvironment(environment, false, secrets)
	require.NoError(t, err)
	flags, _, _ := javaFlags(box.File, nil, environment...)
	all := map[string]string{box.JAASFile: box.JAAS}
	if box.Number != "" {
		all[box.Data+"/myid"] = box.Number
	}
	cfg := newZooCfg(box.File)
	cfg.hosts = []string{"zk2"}
	c, table, warnings, err := cfg.parse([]byte(box.Text), readerOf(all), flags)
	if warnings = append(warnings, box.Warnings...); err != nil || len(warnings) > 0 {
		t.Fatalf("%v, %v of\n%s", err, warnings, box.Text)
	}
	return box, c, table
}

func TestOfficialImage(t *testing.T) {
	box, c, table := fromContainer(t)
	if c.Data != "/data" || c.DataLogDir != "/datalog" || c.ClientAddress != ":2181" || len(table.Rows) != 1 ||
		box.User != 1000 || box.Own != "/conf/zoo.cfg" {
		t.Errorf("without variables: got %+v, %+v", box, c)
	}
	_, c, table = fromContainer(t, "ZOO_MY_ID=2",
		"ZOO_SERVERS=server.1=a:2888:3888;2181 server.2=0.0.0.0:2888:3888;2181 server.3=c:2888:3888;2181 "+
			"server.4=d:2888:3888:observer;2181",
		"ZOO_TICK_TIME=500", "ZOO_4LW_COMMANDS_WHITELIST=ruok,mntr", "ZOO_CFG_EXTRA=maxCnxns=7 reconfigEnabled=true",
		"JVMFLAGS=-Xmx1g -Dzookeeper.enforceQuota=true -Djute.maxbuffer=0x400000")
	if c.ID != 2 || c.TickTime.Milliseconds() != 500 || len(table.Rows) != 4 || !table.Rows[3].Observer ||
		c.MaxConnections != 7 || !c.ReconfigEnabled || !c.EnforceQuota || c.FrameBytesMax != 4<<20 || len(c.FourLetterWords) != 2 {
		t.Errorf("got %+v, %+v", c, table)
	}
}

func TestBitnamiImage(t *testing.T) {
	box, c, table := fromContainer(t, "ZOO_SERVER_ID=4", "ZOO_PORT_NUMBER=2222",
		"ZOO_SERVERS=a:2888:3888::2,0.0.0.0:2888:3888::4;c:2888:3888::6", "ZOO_LOG_LEVEL=WARN",
		"ZOO_ENABLE_AUTH=yes", "ZOO_SERVER_USERS=u1,u2", "ZOO_SERVER_PASSWORDS_FILE=/run/secrets/passwords",
		"ZOO_ENABLE_PROMETHEUS_METRICS=yes", "ZOO_CFG_snapshot_trust_empty=true")
	if c.ID != 4 || c.ClientAddress != ":2222" || table.numbers() != "2, 4, 6" || table.Rows[0].ClientPort != 2222 ||
		box.LogLevel != "warn" || box.User != 1001 || c.HTTPAddress != ":7000" {
		t.Errorf("got %+v, %+v, %+v", box, c, table)
	}
	if c.SASL.Users["u1"] != "one" || c.SASL.Users["u2"] != `t"wo` || len(c.EnforceAuth) != 1 {
		t.Errorf("users %q, enforced %q", c.SASL.Users, c.EnforceAuth)
	}
	for _, wrong := range [][]string{{"ZOO_ENABLE_AUTH=yes", "ZOO_SERVER_USERS=u1,u2", "ZOO_SERVER_PASSWORDS=one"},
		{"ZOO_SERVER_ID_FILE=/none"}} {
		if _, err := FromEnvironment(wrong, false, readerOf(nil)); err == nil {
			t.Errorf("%q: no error", wrong)
		}
	}
}

// TestOlderComposeFiles uses the variables for the official image of ZooKeeper 3.4, whose server lines have no client port.
func TestOlderComposeFiles(t *testing.T) {
	_, c, table := fromContainer(t, `ZOO_SERVERS="server.1=zk1:2888:3888 server.2=zk2:2888:3888 server.3=zk3:2888:3888"`, "ZOO_PORT=tcp://10.0.0.1:2181")
	if c.ID != 2 || c.ClientAddress != ":2181" || len(table.Rows) != 3 {
		t.Errorf("got %+v, %+v", c, table)
	}
	_, c, _ = fromContainer(t, "ZOO_SERVERS=server.1=zk1:2888:3888", "ZOO_PORT=2182")
	if c.ClientAddress != ":2182" {
		t.Errorf("got %s, want the port in ZOO_PORT", c.ClientAddress)
	}
}

func TestConfluentImage(t *testing.T) {
	box, c, table := fromContainer(t, "ZOO_DATA_DIR=/data", "ZOOKEEPER_SERVER_ID=3", "ZOOKEEPER_CLIENT_PORT=22181",
		"ZOOKEEPER_TICK_TIME=500", "ZOOKEEPER_SERVERS=zk1:2888:3888;zk2:2888:3888;zk3:2888:3888",
		"ZOOKEEPER_JUTE_MAX_BUFFER=0x400000", "ZOOKEEPER_4LW_COMMANDS_WHITELIST=ruok", "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL=WARN",
		"ZOOKEEPER_AUTH_PROVIDER_X509=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
		"ZOOKEEPER_PORT_2181_TCP_PROTO=tcp", "ZOOKEEPER_SERVICE_HOST=10.0.0.1",
		"KAFKA_OPTS=-Xmx1g -Dzookeeper.enforceQuota=true")
	if c.ID != 3 || c.ClientAddress != ":22181" || len(table.Rows) != 3 || c.TickTime.Milliseconds() != 500 ||
		c.FrameBytesMax != 4<<20 || !c.EnforceQuota || !c.X509.Enabled || c.Data != "/var/lib/zookeeper/data" {
		t.Errorf("got %+v, %+v, %+v", box, c, table)
	}
}

// TestVariablesWithoutEffect: a warning names the variable.
func TestVariablesWithoutEffect(t *testing.T) {
	for _, environment := range [][]string{{"ZOO_TICKTIME=5"}, {"ZOOKEEPER_CLIENT_PORT=1", "ZOOKEEPER_TICKS=5"}} {
		box, err := FromEnvironment(environment, false, readerOf(nil))
		if err != nil || len(box.Warnings) != 1 || !strings.Contains(box.Warnings[0].String(), "TICK") {
			t.Errorf("%q: got %v, %v, want one warning", environment, box.Warnings, err)
		}
	}
	box, err := FromEnvironment([]string{"ZOO_CFG_EXTRA=skipACL=true"}, false, readerOf(nil))
	require.NoError(t, err)
	_, _, warnings, err := parseZooCfg("/data/zoo.cfg", []byte(box.Text), readerOf(nil))
	if err != nil || len(warnings) != 1 {
		t.Fatalf("got %v, %v, want one warning", warnings, err)
	}
	if all, _ := box.Explain(warnings, nil); all[0].File != "$ZOO_CFG_EXTRA" {
		t.Errorf("got %v, want the variable", all)
	}
}

// TestServerNumberFromHostName: in a StatefulSet, no file myid is needed.
func TestServerNumberFromHostName(t *testing.T) {
	const text = "dataDir=/d\nclientPort=2181\nserver.1=zk-0.zk.default.svc:2888:3888\nserver.2=zk-1.zk.default.svc:2888:3888\n"
	for host, want := range map[string]uint32{"zk-0": 1, "zk-1": 2, "zk-2": 0} {
		cfg := newZooCfg("z")
		cfg.hosts = []string{host}
		c, _, _, err := cfg.parse([]byte(text), readerOf(nil), nil)
		if (err == nil) != (want > 0) || err == nil && c.ID != want {
			t.Errorf("%s: got %+v, %v, want server %d", host, c, err, want)
		}
	}
}

// TestServerZero: many tutorials number servers from 0, which means no server here.
func TestServerZero(t *testing.T) {
	const text = "dataDir=/d\nclientPort=2181\nserver.0=a:2888:3888\nserver.1=b:2888:3888\nserver.2=c:2888:3888\nweight.0=2\n"
	c, table, warnings, err := parseZooCfg("z", []byte(text), readerOf(map[string]string{"/d/myid": "0"}))
	if err != nil || c.ID != 256 || !c.ServerZero || table.Row(256).Host != "a" || table.Row(256).Weight != 2 || len(warnings) != 1 {
		t.Errorf("got %+v, %+v, %v, %v", c, table, warnings, err)
	}
	if _, _, _, err = parseZooCfg("z", []byte(text+"server.256=d:2888:3888\n"), readerOf(map[string]string{"/d/myid": "1"})); err == nil {
		t.Error("servers 0 and 256 are one")
	}
}

// TestOwnAddressIsLearned: each container has 0.0.0.0 in its own line. The tables must agree once each
// container has learned its name from another.
func TestOwnAddressIsLearned(t *testing.T) {
	parse := func(text string) *Table {
		table, err := parseTable("t", []byte(text))
		require.NoError(t, err)
		return table
	}
	first, second := parse("1 0.0.0.0 1 2 3\n2 b 1 2 3\n"), parse("1 a 1 2 3\n2 0.0.0.0 1 2 3\n")
	var known *KnownAsError
	if err := first.Compare(1, 2, second.Text()); !errors.As(err, &known) || known.Host != "a" {
		t.Fatalf("got %v", err)
	}
	first.Row(1).Host = known.Host
	if err := first.Compare(1, 2, second.Text()); err != nil {
		t.Errorf("the missing address of the second server is a difference: %v", err)
	}
	if err := first.Compare(1, 2, strings.Replace(second.Text(), "1 a", "1 c", 1)); err == nil {
		t.Error("a different address of server 1 is not a difference")
	}
	if _, err := ParseTable("t", []byte("1 0.0.0.0 1 2 3\n")); err == nil {
		t.Error("a node table with 0.0.0.0 was accepted")
	}
}

// TestNamedDirectoryIsNotReplaced: on a machine, the data in another image's directory belongs to another server.
func TestNamedDirectoryIsNotReplaced(t *testing.T) {
	machine := ContainerFiles{Read: readerOf(nil), Mounted: func(string) bool { return false },
		Holds: func(dir string) (bool, bool, error) { return false, dir == confluentImage.data, nil }}
	if _, err := ChooseContainer([]string{"ZOO_DATA_DIR=/mine"}, machine); err == nil || !strings.Contains(err.Error(), "names /mine") {
		t.Errorf("got %v", err)
	}
	if c, err := ChooseContainer([]string{"ZOO_DATA_DIR=/data"}, machine); err != nil || c.Data != confluentImage.data {
		t.Errorf("with the variable of the image itself, got %+v, %v", c, err)
	}
}

// volumes is a container with these mount points, and without data.
func volumes(mounts ...string) ContainerFiles {
	return ContainerFiles{Read: readerOf(nil), Mounted: func(dir string) bool { return slices.Contains(mounts, dir) },
		Holds: func(string) (bool, bool, error) { return false, false, nil }}
}

// afterStart returns what a container finds in its volumes after a server has run with c.
func afterStart(c *Container, mounts ...string) ContainerFiles {
	later := volumes(mounts...)
	later.Read = readerOf(map[string]string{c.Data + "/" + c.File: c.Text})
	later.Holds = func(dir string) (bool, bool, error) { return dir == c.Data, false, nil }
	return later
}

// TestNewServerUsesOnlyVolumes: what is not in a volume is lost when the container is replaced, as at each upgrade.
func TestNewServerUsesOnlyVolumes(t *testing.T) {
	const confluent = "ZOOKEEPER_CLIENT_PORT=2181"
	for _, test := range []struct{ variables, mounts, data, log string }{
		{confluent, "/data /datalog /var/lib/zookeeper/data", confluentImage.data, ""},
		{confluent, "/data /datalog /var/lib/zookeeper/data /var/lib/zookeeper/log", confluentImage.data, confluentImage.log},
		{confluent, "/data /datalog /var/lib/zookeeper", confluentImage.data, confluentImage.log},
		{confluent + " ZOOKEEPER_DATA_DIR=/data", "/data /datalog", "/data", ""},
		{confluent + " ZOOKEEPER_DATA_DIR=/zk/data", "/data /datalog /zk", "/zk/data", ""},
		{"ZOO_DATA_DIR=/zk", "/zk", "/zk", ""},
		{"ZOO_DATA_DIR=zk", "/data /datalog", "zk", ""},
		{"", "/data", "/data", ""},
		{"", "/data /datalog", "/data", ""}, // the image declares /datalog, so that volume may be anonymous
		{"ZOO_DATA_LOG_DIR=/datalog", "/data /datalog", "/data", "/datalog"},
		{"ALLOW_ANONYMOUS_LOGIN=yes ZOO_DATA_DIR=/zk", "/data /datalog /zk", "/zk", ""},
		{confluent + " ZOO_DATA_DIR=/zk", "/data /datalog /zk", "/zk", ""},
	} {
		mounts := strings.Fields(test.mounts)
		first, err := ChooseContainer(strings.Fields(test.variables), volumes(mounts...))
		if err != nil || first.Data != test.data || first.Log != test.log {
			t.Errorf("%+v: got %+v, %v", test, first, err)
			continue
		}
		second, err := ChooseContainer(strings.Fields(test.variables), afterStart(first, mounts...))
		if err != nil || second.Data != first.Data || second.Log != first.Log || second.File != first.File {
			t.Errorf("%+v: at the second start, got %+v, %v", test, second, err)
		}
	}
}

// TestZooKeepersLogOutsideOfVolumes: the directories stay ZooKeeper's, so that it can return.
func TestZooKeepersLogOutsideOfVolumes(t *testing.T) {
	container := volumes(confluentImage.data)
	container.Holds = func(dir string) (bool, bool, error) { return false, dir == confluentImage.data, nil }
	c, err := ChooseContainer([]string{"ZOOKEEPER_CLIENT_PORT=2181"}, container)
	if err != nil || c.Log != confluentImage.log || !strings.Contains(c.Warnings.Error(), "in no volume") {
		t.Errorf("got %+v, %v", c, err)
	}
}

// TestLogInDeclaredVolume: existing logs are found in /datalog, but no new one goes there.
func TestLogInDeclaredVolume(t *testing.T) {
	replacing := volumes("/data", "/datalog")
	replacing.Holds = func(dir string) (bool, bool, error) { return false, dir == "/data" || dir == "/datalog", nil }
	if c, err := ChooseContainer(nil, replacing); err != nil || c.Log != "/datalog" || !c.LogWithData {
		t.Errorf("with ZooKeeper's data: got %+v, %v", c, err)
	}
	upgraded := afterStart(&Container{Data: "/data"}, "/data", "/datalog")
	upgraded.Read = readerOf(map[string]string{"/datalog/zabkeeper/lock": ""})
	if c, err := ChooseContainer(nil, upgraded); err != nil || c.Log != "/datalog" || !strings.Contains(c.Warnings.Error(), "anonymous") {
		t.Errorf("with an earlier version's log: got %+v, %v", c, err)
	}
}

// TestNamedLogOutsideOfVolumes: the data would survive the container, but its latest writes would not.
func TestNamedLogOutsideOfVolumes(t *testing.T) {
	for mounts, withData := range map[string]bool{"/data": true, "/data /txn": false, "": false} {
		c, err := ChooseContainer([]string{"ZOO_DATA_LOG_DIR=/txn"}, volumes(strings.Fields(mounts)...))
		if err != nil || c.Log != "/txn" || c.LogWithData != withData {
			t.Errorf("with the volumes %q: got %+v, %v", mounts, c, err)
		}
	}
}

// TestOwnLogOutsideOfVolumes: an earlier version has put the log there, so the server moves it.
func TestOwnLogOutsideOfVolumes(t *testing.T) {
	container := afterStart(&Container{Data: confluentImage.data}, confluentImage.data)
	container.Read = readerOf(map[string]string{confluentImage.log + "/zabkeeper/lock": ""})
	c, err := ChooseContainer([]string{"ZOOKEEPER_CLIENT_PORT=2181"}, container)
	if err != nil || c.Log != confluentImage.log || !c.LogWithData {
		t.Errorf("got %+v, %v", c, err)
	}
}

// TestVolumeThatIsAddedLater: the operator must not believe that the data is in it.
func TestVolumeThatIsAddedLater(t *testing.T) {
	for variable, volume := range map[string]string{"ZOOKEEPER_CLIENT_PORT=2181": "/var/lib/zookeeper", "ALLOW_ANONYMOUS_LOGIN=yes": "/bitnami"} {
		first, err := ChooseContainer([]string{variable}, volumes("/data", "/datalog"))
		require.NoError(t, err)
		_, err = ChooseContainer([]string{variable}, afterStart(first, "/data", "/datalog", volume))
		if err == nil || !strings.Contains(err.Error(), "the data is in /data") {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}

// TestExtraSettingsWithLeftovers: logins and servers in the official image's ZOO_CFG_EXTRA are obeyed or refused, but never
// ignored. In these tests, a leftover is an environment variable that belongs to another image.
func TestExtraSettingsWithLeftovers(t *testing.T) {
	for _, extra := range []string{"sessionRequireClientSASLAuth=true", "server.1=a:1:2;3 server.2=b:1:2;3"} {
		for _, leftover := range []string{"ALLOW_ANONYMOUS_LOGIN=yes", "ZOO_SERVER_ID=1", "ZOOKEEPER_CLIENT_PORT=2181"} {
			c, err := ChooseContainer([]string{leftover, "ZOO_CFG_EXTRA=" + extra}, volumes("/data", "/datalog"))
			if err != nil && strings.Contains(err.Error(), "ZOO_CFG_EXTRA") && !strings.HasPrefix(leftover, anonymousLogin) {
				continue
			}
			if err != nil || !strings.Contains(c.Text, "\n"+strings.Fields(extra)[0]+"\n") {
				t.Errorf("%s with %s: got %+v, %v", extra, leftover, c, err)
			}
		}
	}
}

// TestLeftoverThatIsAddedLater: the server keeps obeying the variables with which it has begun.
func TestLeftoverThatIsAddedLater(t *testing.T) {
	variables := []string{"ZOOKEEPER_CLIENT_PORT=22181"}
	first, err := ChooseContainer(variables, volumes("/data", "/datalog"))
	require.NoError(t, err)
	second, err := ChooseContainer(append(variables, "ALLOW_ANONYMOUS_LOGIN=yes"), afterStart(first, "/data", "/datalog"))
	if err != nil || second.Text != first.Text {
		t.Errorf("got %+v, %v", second, err)
	}
}

// TestLoginStaysRequiredWithALeftover: a variable of the image whose volume has the data turns no protection off.
func TestLoginStaysRequiredWithALeftover(t *testing.T) {
	const login = "ZOO_CFG_EXTRA=sessionRequireClientSASLAuth=true"
	for _, test := range []struct{ variables, added, mounts string }{
		{"ALLOW_ANONYMOUS_LOGIN=yes " + login, "ZOO_AUTOPURGE_INTERVAL=1", "/data /datalog /bitnami"},
		{login, "ZOOKEEPER_CLIENT_PORT=2181", "/data /datalog /var/lib/zookeeper"},
		{"ZOOKEEPER_SECURE_CLIENT_PORT=2281", "ZOO_MY_ID=1", "/data /datalog"},
		{login + " ZOO_DATA_DIR=" + bitnamiImage.data, "TZ=UTC", "/data /datalog /bitnami"},
		{"ZOOKEEPER_SECURE_CLIENT_PORT=2281 ZOO_DATA_DIR=" + confluentImage.data, "ZOO_MY_ID=1", "/data /datalog /var/lib/zookeeper"},
	} {
		variables := strings.Fields(test.variables)
		mounts := strings.Fields(test.mounts)
		first, err := ChooseContainer(variables, volumes(mounts...))
		require.NoError(t, err)
		second, err := ChooseContainer(append(variables, test.added), afterStart(first, mounts...))
		if err != nil || second.Data != first.Data || !securityVariable().MatchString(second.Text) {
			t.Errorf("%+v: got %+v, %v", test, second, err)
		}
	}
}

// TestVariablesAreRewritten: once the variables with which a server has begun are gone, those of its directory's image apply.
func TestVariablesAreRewritten(t *testing.T) {
	first, err := ChooseContainer([]string{"ZOOKEEPER_CLIENT_PORT=22181"}, volumes("/data", "/datalog"))
	require.NoError(t, err)
	later := afterStart(first, "/data", "/datalog")
	second, err := ChooseContainer([]string{"ZOO_TICK_TIME=500", "ALLOW_ANONYMOUS_LOGIN=yes"}, later)
	if err != nil || !strings.Contains(second.Text, "\ntickTime=500\n") {
		t.Errorf("got %+v, %v", second, err)
	}
	third, err := ChooseContainer([]string{"ZOO_CFG_EXTRA=secureClientPort=2281", "ZOOKEEPER_CLIENT_PORT=22181"}, later)
	require.NoError(t, err)
	require.ErrorContains(t, third.Warnings, "ZOO_CFG_EXTRA: it is written for another image")
}

// TestZooCfgStillAppliesAfterARestart: a zoo.cfg, which may ask for logins, still counts once it has put data into another image's directory.
func TestZooCfgStillAppliesAfterARestart(t *testing.T) {
	for _, test := range []struct{ variable, file, data string }{
		{"TZ=UTC", "/opt/bitnami/zookeeper/conf/zoo.cfg", officialImage.data},
		{"ALLOW_ANONYMOUS_LOGIN=yes", "/conf/zoo.cfg", bitnamiImage.data},
		{"ZOOKEEPER_CLIENT_PORT=2181", "/conf/zoo.cfg", confluentImage.data},
	} {
		variables := []string{test.variable}
		texts := map[string]string{test.file: "dataDir=" + test.data}
		container := volumes(test.data)
		container.Read = readerOf(texts)
		for _, hasRun := range []bool{false, true} {
			container.Holds = func(dir string) (bool, bool, error) { return hasRun && dir == test.data, false, nil }
			if c, err := ChooseContainer(variables, container); err != nil || c.Own != test.file {
				t.Errorf("%+v, with data = %t: got %+v, %v", test, hasRun, c, err)
			}
		}
		// Versions up to 0.4.0 have ignored the file, and their servers go on as before.
		earlier, err := FromEnvironment(variables, false, container.Read)
		require.NoError(t, err)
		texts[earlier.Data+"/"+earlier.File] = "dataDir=" + earlier.Data
		if c, err := ChooseContainer(variables, container); err != nil || c.Own != earlier.Own {
			t.Errorf("%+v, after an upgrade: got %+v, %v", test, c, err)
		}
	}
}

// TestLeftoverThatNamesTheData: the second start obeys the same variables as the first, although another image would find the data, too.
func TestLeftoverThatNamesTheData(t *testing.T) {
	for _, own := range []string{"ZOO_PORT_NUMBER=2182", "ALLOW_ANONYMOUS_LOGIN=yes ZOO_CFG_EXTRA=clientPort=2182"} {
		variables := strings.Fields(own + " ZOOKEEPER_DATA_DIR=/data")
		first, err := ChooseContainer(variables, volumes("/data", "/datalog"))
		require.NoError(t, err)
		second, err := ChooseContainer(variables, afterStart(first, "/data", "/datalog"))
		if err != nil || !strings.Contains(second.Text, "\nclientPort=2182\n") {
			t.Errorf("%s: got %+v, %v", own, second, err)
		}
	}
}

// TestUnreadableDefaultVolume: /data is always a volume, so it proves nothing once the operator has named another directory.
func TestUnreadableDefaultVolume(t *testing.T) {
	container := volumes("/data", "/datalog")
	container.Holds = func(dir string) (own, zooKeepers bool, err error) {
		if dir == "/data" {
			err = fs.ErrPermission
		}
		return false, false, err
	}
	if c, err := ChooseContainer([]string{"ZOO_DATA_DIR=/srv/data"}, container); err != nil || !strings.Contains(c.Warnings.Error(), "cannot be read") {
		t.Errorf("got %+v, %v", c, err)
	}
}

// A volume that cannot be read may hold the data. A directory of the machine's own ZooKeeper must not keep a server from starting.
func TestUnreadableDirectoryOfAnotherImage(t *testing.T) {
	const closed = "/var/lib/zookeeper"
	const named = "ZOO_DATA_DIR=/srv/data"
	for _, c := range []struct {
		variables, volume string
		starts            bool
	}{
		{variables: named, starts: true},
		{variables: named, volume: "/var", starts: true},
		{variables: named, volume: closed},
		{variables: named, volume: closed + "/log"},
		{variables: "ZOO_MY_ID=1", volume: "/data"},
		{variables: "ZOOKEEPER_CLIENT_PORT=2181", volume: "/data"},
		{variables: "ZOOKEEPER_CLIENT_PORT=2181 ZOOKEEPER_DATA_DIR=/srv/data"},
	} {
		box, err := ChooseContainer(strings.Fields(c.variables), ContainerFiles{
			Read:    readerOf(nil),
			Mounted: func(dir string) bool { return dir == c.volume },
			Holds: func(dir string) (own, zooKeepers bool, err error) {
				if strings.HasPrefix(dir, closed) {
					err = fs.ErrPermission
				}
				return false, false, err
			},
		})
		if !c.starts {
			if !errors.Is(err, fs.ErrPermission) {
				t.Errorf("%+v: got %v, want a refusal", c, err)
			}
		} else if err != nil || len(box.Warnings) == 0 {
			t.Errorf("%+v: got %+v, %v; want a start with a warning", c, box, err)
		}
	}
}

// TestBitnamisDefaultsHideNoWarning: the chart sets ERROR, and its users run no 'config check'.
func TestBitnamisDefaultsHideNoWarning(t *testing.T) {
	environment := []string{"ZOO_LOG_LEVEL=ERROR", "ZOO_ENABLE_AUTH=yes", "ZOO_SERVER_USERS=a", "ZOO_SERVER_PASSWORDS=b"}
	c, err := ChooseContainer(environment, volumes("/bitnami/zookeeper"))
	require.NoError(t, err)
	require.Equal(t, "warn", c.LogLevel)
	require.Len(t, c.Warnings, 1)
	require.Contains(t, c.Warnings[0].What, "logins are mandatory")
}

func TestAdminServerOfTheImageWithAShell(t *testing.T) {
	for variables, want := range map[string]string{
		"":                                 ":8080",
		"ZOO_ADMINSERVER_ENABLED=false":    "",
		"ZOO_CFG_EXTRA=admin.serverPort=9": ":9",
		"ZOO_SERVER_ID=1":                  "127.0.0.1:8080",
		"ZOO_SERVER_ID=1 ZOO_ENABLE_ADMIN_SERVER=no": "",
		"ZOOKEEPER_CLIENT_PORT=1":                    ":8080",

		"ZOOKEEPER_CLIENT_PORT=1 ZOOKEEPER_ADMIN_ENABLE_SERVER=false":             "",
		"ZOOKEEPER_CLIENT_PORT=1 KAFKA_OPTS=-Dzookeeper.admin.enableServer=false": "",
	} {
		_, c, _ := fromContainer(t, strings.Fields(variables+" "+adminDefault+"=true")...)
		require.Equal(t, want, c.Admin.Address, variables)
	}
}
