package compatibility

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
)

// misleadingValues are values that ZooKeeper reads differently from what they seem to say.
var misleadingValues = []string{"skipACL=true", "skipACL=yes", "skipACL=YES", "enforceQuota=yes", "enforceQuota=TRUE",
	"DigestAuthenticationProvider.enabled=yes", "extendedTypesEnabled=1", "jute.maxbuffer=0x400000", "jute.maxbuffer=abc",
	"maxClientCnxns=0x10", "minSessionTimeout=7", "minSessionTimeout=-1", "maxSessionTimeout=010",
	"tickTime=7.5", "snapCount=abc", "readonlymode.enabled=yes", "localSessionsEnabled=yes", "initLimit=abc",
	"autopurge.snapRetainCount=-1", "4lw.commands.whitelist=ruok,stat"}

// visibleSettings are those for which many values change what clients see. Each is compared in a file of its own.
var visibleSettings = []string{"4lw.commands.whitelist", "tickTime", "minSessionTimeout", "maxSessionTimeout", "maxClientCnxns",
	"maxCnxns", "jute.maxbuffer", "extendedTypesEnabled", "skipACL", "DigestAuthenticationProvider.enabled",
	"DigestAuthenticationProvider.digestAlg", "clientPortListenBacklog", "db.autocreate",
	"enforce.auth.enabled", "sessionRequireClientSASLAuth", "secureClientPortAddress", "largeRequestMaxBytes", "largeRequestThreshold"}

// specialValues are for settings whose values are not switches or numbers, and for those of which some values would only
// say that a port is taken. DIR is the directory of the file.
var specialValues = map[string][]string{
	"4lw.commands.whitelist":                   {"*", "ruok,stat", " ruok , isro ", "RUOK", ""},
	"clientPort":                               {"abc", "-1", ""},
	"secureClientPort":                         {"abc", ""},
	"observerMasterPort":                       {"abc"},
	"admin.enableServer":                       {"false", "true\nadmin.serverPort=0", "no\nadmin.serverPort=0"},
	"admin.serverPort":                         {"0", "0x10", "abc"},
	"admin.commandURL":                         {"/zk", "x"},
	"DigestAuthenticationProvider.superDigest": {"admin:lK75jTNcA+U9vtVEw5vB51mj/w4=", "x"},
	"X509AuthenticationProvider.superUser":     {"CN=admin", "x"},
	"dataLogDir":                               {"DIR/logs", ""},
	// With other values, ZooKeeper does not serve clients:
	"db.autocreate":              {"true", "TRUE"},
	"flushDelay":                 {"7", "0x10", "abc"},
	"jute.maxbuffer":             {"4194304", "0x400000", "020000000", "abc", ""},
	"nio.sessionlessCnxnTimeout": {"5000", "0x2000", "010000", "-1", "abc", ""},
	"tickTime":                   {"700", "0x10", "01000", "-1", "+500", "7.5", "abc", "99999999999", ""},
	"connection_throttle_tokens": {"700", "0x100", "0100", "0", "abc", ""},
	"throttled_op_wait_time":     {"70000", "0x10000", "abc", ""},
	"clientPortAddress":          {"127.0.0.1", "localhost"},
	"authProvider.": {"org.apache.zookeeper.server.auth.DigestAuthenticationProvider",
		"org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
		"org.apache.zookeeper.server.auth.X509AuthenticationProvider", "nonesuch.Class"},
	"DigestAuthenticationProvider.digestAlg": {"SHA1", "SHA-256", "SHA256", "sha-512", "MD5", "nonesuch", ""},
	"enforce.auth.schemes": {"digest", "digest\nenforce.auth.enabled=true", "ip\nenforce.auth.enabled=true",
		"nonesuch\nenforce.auth.enabled=true"},
	"largeRequestMaxBytes": {"7", "0x10", "-1", "abc", "1000\nlargeRequestThreshold=100"},
	// These name a class, which must exist:
	"audit.impl.class":            {"org.apache.zookeeper.audit.Slf4jAuditLogger"},
	"serverCnxnFactory":           {"org.apache.zookeeper.server.NettyServerCnxnFactory"},
	"watchManagerName":            {"org.apache.zookeeper.server.watch.WatchManagerOptimized"},
	"snapshot.compression.method": {"gz", "snappy", "none"},
	"electionAlg":                 {"3", "abc"},
	"intBufferStartingSizeBytes":  {"1024", "0x400", "abc"},
	"version":                     {"100000000"},
	"metricsProvider.className":   {"org.apache.zookeeper.metrics.impl.NullMetricsProvider", "nonesuch.Class"},
}

// testedElsewhere are settings that other tests compare, because they need several servers or more files. The last two exist only
// on Java's command line.
var testedElsewhere = []string{"dataDir", "server.", "group.", "weight.", "dynamicConfigFile", "java.security.auth.login.config",
	"server.realm", "server.principal"}

func valuesOf(s *config.ZooKeeperSetting) []string {
	if values, special := specialValues[s.Name]; special {
		return values
	}
	if s.Values == nil && !slices.Contains(testedElsewhere, s.Name) {
		return []string{"x"}
	}
	return s.Values
}
