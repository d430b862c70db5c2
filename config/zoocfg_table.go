package config

import (
	"slices"
	"strings"
	"time"
)

const millisecond = int64(time.Millisecond)

// keySource says where ZooKeeper looks for a setting.
type keySource int

const (
	inFile       keySource = iota // only in zoo.cfg
	inFileOrFlag                  // in zoo.cfg, and as -Dzookeeper.KEY=VALUE on Java's command line
	asFlag                        // only as -DKEY=VALUE on Java's command line; this server also reads it in zoo.cfg
	nowhere                       // ZooKeeper's documentation names it, but its source does not read it
)

// zooKey is a setting of ZooKeeper's server: how ZooKeeper reads it, and what it does here.
type zooKey struct {
	name       string // in zoo.cfg; a final dot stands for any ending, as in authProvider.1
	since      string // the first ZooKeeper version that has it; "3.4" includes earlier versions
	readFrom   keySource
	rule       rule
	zooDefault string // ZooKeeper's default
	source     string // the class and method that read it; empty for QuorumPeerConfig.parseProperties
	effect     effect
}

// effect is what a setting of ZooKeeper does in this server. Exactly one of the first five fields is set.
type effect struct {
	sets        string // our setting with the same meaning
	handledBy   string // only a description: a method of zooCfg must implement the effect, often from several keys
	counterpart string // our setting that the description names first; "" for none
	needless    string // it is ignored; this says why it is not needed
	unsupported string // it is not supported; this is the warning if the value is not ZooKeeper's default
	refused     string // why the server does not start, unless the value is ZooKeeper's default

	difference string // how the effect differs from ZooKeeper's
	unit       int64  // only with 'sets': the factor from ZooKeeper's unit to ours (nanoseconds for durations)
	lowest     int64  // only with 'sets': ZooKeeper replaces values below this one by 'fallback'
	// fallback is in our unit.
	fallback      int64
	fix           string // the advice that goes with 'refused' or 'unsupported'
	ignoreInvalid bool   // only with 'handledBy': an unreadable value is ignored, because earlier versions did not read it
}

// handledAs is handledBy for a description that begins with one of our settings.
func handledAs(ours, more string) effect {
	return effect{handledBy: "`" + ours + "`" + more, counterpart: ours}
}

func sets(ours string) effect                    { return effect{sets: ours, unit: 1} }
func setsTime(ours string) effect                { return effect{sets: ours, unit: millisecond} }
func handledBy(text string) effect               { return effect{handledBy: text} }
func needless(why string) effect                 { return effect{needless: why} }
func unsupported(what, fix string) effect        { return effect{unsupported: what, fix: fix} }
func refused(what, fix string) effect            { return effect{refused: what, fix: fix} }
func (e effect) ifBelow(lowest, to int64) effect { e.lowest, e.fallback = lowest, to; return e }
func (e effect) orIgnoredIfInvalid() effect      { e.ignoreInvalid = true; return e }
func (e effect) except(difference string) effect { e.difference = difference; return e }

// zooTable has every setting of ZooKeeper 3.4 to 3.10, and some that only this server has. docs/zookeeper-settings.md is made from it.
var zooTable = slices.Concat(zooBasics, zooMembers, zooRequests, zooStorage, zooNetwork, zooAuthentication, zooAdminKeys,
	tlsKeys("ssl.", "tls.", "ClientX509Util"), tlsKeys("ssl.quorum.", "server_tls.", "QuorumX509Util"), zooTLSKeys, zooMemory(), []zooKey{
		{"priority.", ownKey, inFileOrFlag, anyTextRule, "0", "not in ZooKeeper", handledBy("`priority=` in the node table")},
		{"timing.", ownKey, inFileOrFlag, anyTextRule, "", "not in ZooKeeper", handledBy("the same key in `[timing]`")},
		{"operators", ownKey, inFileOrFlag, anyTextRule, "this machine", "not in ZooKeeper", handledAs("operators", "")},
		{"accessFile", ownKey, inFileOrFlag, anyTextRule, "", "not in ZooKeeper", handledAs("access_file", "")},
		{"replayWatchEvents", ownKey, inFileOrFlag, flagRule, "false", "not in ZooKeeper", sets("replay_watch_events")},
		{"joinWithoutToken", ownKey, inFileOrFlag, flagRule, "false", "not in ZooKeeper", sets("join_without_token")},
		{"operatorProof", ownKey, inFileOrFlag, flagRule, "true", "not in ZooKeeper", sets("operator_proof")},
	})

// ownKey is the value of zooKey.since for a setting that only zabkeeper has. ZooKeeper ignores such a setting.
const ownKey = "—"

var zooByName = func() map[string]*zooKey {
	all := map[string]*zooKey{}
	for i := range zooTable {
		all[zooTable[i].name] = &zooTable[i]
	}
	return all
}()

// zooKeyNamed returns the setting with a name, or nil if ZooKeeper has none.
func zooKeyNamed(name string) *zooKey {
	if k := zooByName[name]; k != nil {
		return k
	}
	for end := len(name); end > 0; {
		end = strings.LastIndexByte(name[:end], '.')
		if k := zooByName[name[:end+1]]; end > 0 && k != nil {
			return k
		}
	}
	return nil
}

// ZooKeeperSetting describes a setting of ZooKeeper for tests that compare both servers.
type ZooKeeperSetting struct {
	Name     string
	Option   bool     // ZooKeeper only reads it on Java's command line
	Values   []string // several spellings, valid and invalid; empty for any text
	Differs  bool     // the documentation names a difference
	NeedsNot bool     // zabkeeper does not need it, so it ignores even a value that ZooKeeper refuses
	rule     rule
}

// Refuses reports whether ZooKeeper does not start with a value, because it cannot read it.
func (s *ZooKeeperSetting) Refuses(value string) bool {
	return s.rule.strict && s.rule.read(value) == nil
}

// ReadsAlike reports whether this server reads a value in a zoo.cfg as ZooKeeper does. If not, it warns.
func (s *ZooKeeperSetting) ReadsAlike(value string) bool {
	return zooKeyNamed(s.Name).readLine(value) == s.rule.read(value)
}

// ZooKeeperSettings returns every setting of ZooKeeper.
func ZooKeeperSettings() (all []ZooKeeperSetting) {
	for i := range zooTable {
		k := &zooTable[i]
		if k.since == ownKey {
			continue
		}
		all = append(all, ZooKeeperSetting{k.name, k.readFrom == asFlag, k.rule.values, k.effect.unsupported+k.effect.refused+k.effect.difference != "",
			k.effect.needless != "" || k.effect.ignoreInvalid, k.rule})
	}
	return all
}

// Reasons that several settings share.
const (
	noJVM         = "there is no Java"
	noThreads     = "there are no pools of threads"
	noCaches      = "all reads come from memory"
	alwaysSyncs   = "every write is synced, in batches"
	observersSync = "observers write and sync a log, too"
	ownElection   = "timeouts adapt to the network"
	forTests      = "only for ZooKeeper's tests"
	forClients    = "only for clients"
	ownFormat     = "other file format"
	ownWatches    = "watches need little memory"
	ownCatchUp    = "chosen by the leader"
	noNegative    = "negative values are refused"
	seeMetrics    = "see `/metrics`"
)

var zooBasics = []zooKey{
	{"dataDir", "3.4", inFile, anyTextRule, "", "", handledAs("data", "")},
	{"dataLogDir", "3.4", inFile, anyTextRule, "`dataDir`", "", handledBy("the directory of the log")},
	{"clientPort", "3.4", inFile, numberRule, "", "", handledAs("client_address", "")},
	{"clientPortAddress", "3.4", inFile, anyTextRule, "all addresses", "", handledAs("client_address", "")},
	{"tickTime", "3.4", inFile, numberRule, "3000", "", setsTime("tick_time")},
	{"minSessionTimeout", "3.4", inFile, numberRule, "-1", "", setsTime("min_session_timeout").ifBelow(0, 0)},
	{"maxSessionTimeout", "3.4", inFile, numberRule, "-1", "", setsTime("max_session_timeout").ifBelow(0, 0)},
	{"maxClientCnxns", "3.4", inFile, numberRule, "60", "", sets("max_client_connections").ifBelow(0, 0).except("`conf` shows 0 for no limit")},
	{"maxCnxns", "3.6", inFileOrFlag, integerRule, "0", "ServerCnxnFactory.initMaxCnxns",
		sets("max_connections").ifBelow(0, 0)},
	{"clientPortListenBacklog", "3.5", inFile, numberRule, "-1", "", needless("the system's limit applies").except("`conf` shows -1")},
	{"4lw.commands.whitelist", "3.4", inFileOrFlag, anyTextRule, "`srvr`", "FourLetterCommands.isEnabled",
		handledAs("four_letter_words", "")},
	{"jute.maxbuffer", "3.4", asFlag, integerRule, "1048575", "BinaryInputArchive",
		sets("frame_bytes_max").except("requests are limited to this value, but to no less than 1 KiB and no more than 15 MiB; " +
			"a value above 16 MiB allows longer replies (`read_bytes_max`)")},
	{"jute.maxbuffer.extrasize", "3.5", inFileOrFlag, integerRule, "`jute.maxbuffer`", "BinaryInputArchive",
		needless("the log has no limit of its own")},
	{"readonlymode.enabled", "3.4", asFlag, trueRule, "false", "QuorumPeer.run", sets("read_only_mode")},
	{"localSessionsEnabled", "3.5", inFile, flagRule, "false", "", sets("local_sessions.enabled")},
	{"localSessionsUpgradingEnabled", "3.5", inFile, flagRule, "false", "", sets("local_sessions.upgrade")},
	{"jvm.pause.", "3.5", inFile, anyTextRule, "", "", needless(noJVM)},
	{"jmx.log4j.", "3.4", inFileOrFlag, anyTextRule, "", "ManagedUtil.registerLog4jMBeans", needless(noJVM)},
	{"log.", "3.4", inFileOrFlag, anyTextRule, "", "logback.xml", needless("the log goes to standard output, or to `log.file`")},
	{"root.logger", "3.4", inFileOrFlag, anyTextRule, "", "log4j.properties", needless("see `--log-level`")},
	{"console.threshold", "3.4", inFileOrFlag, anyTextRule, "", "log4j.properties", needless("see `--log-level`")},
	{"traceFile", "3.4", nowhere, anyTextRule, "", "", needless("see `--log-level`")},
	{"tracelog.", "3.4", inFileOrFlag, anyTextRule, "", "log4j.properties", needless("see `--log-level`")},
	{"auditlog.", "3.6", inFileOrFlag, anyTextRule, "", "log4j.properties", needless("the audit log is in `dataDir`")},
}

var zooMembers = []zooKey{
	{"server.", "3.4", inFile, anyTextRule, "", "QuorumPeer.QuorumServer", handledBy("a row of the node table").except("of several addresses, only the first is used; server 0 is server 256 in messages")},
	{"group.", "3.4", inFile, anyTextRule, "", "QuorumHierarchical.parse", handledBy("`group=` in the node table")},
	{"weight.", "3.4", inFile, anyTextRule, "1", "QuorumHierarchical.parse", handledBy("`weight=` in the node table")},
	{"version", "3.5", inFile, anyTextRule, "", "QuorumPeerConfig.parse", needless("the transaction log has the configuration's version")},
	{"dynamicConfigFile", "3.5", inFile, anyTextRule, "", "", handledBy("more server lines, which the server updates")},
	{"peerType", "3.4", inFile, roleRule, "participant", "", handledBy("only a warning if the server line differs")},
	{"standaloneEnabled", "3.5", inFile, flagRule, "true", "", handledAs("voters_min", ": 2, or 1 with `false`")},
	{"reconfigEnabled", "3.5", inFile, flagRule, "false", "", sets("reconfig_enabled")},
	{"quorumListenOnAllIPs", "3.4", inFile, flagRule, "false", "", sets("listen_on_all")},
	{"initLimit", "3.4", inFile, numberRule, "", "", handledAs("timing.init_limit", ", an upper bound").orIgnoredIfInvalid()},
	{"syncLimit", "3.4", inFile, numberRule, "", "", handledAs("timing.sync_limit", ", an upper bound").orIgnoredIfInvalid()},
	{"connectToLearnerMasterLimit", "3.6", inFile, numberRule, "`initLimit`", "", needless(ownElection)},
	{"electionAlg", "3.4", inFile, numberRule, "3", "", needless("there is one algorithm")},
	{"leaderServes", "3.4", inFileOrFlag, notNoRule, "yes", "Leader.lead", unsupported("the leader serves clients as well", "")},
	{"observerMasterPort", "3.6", inFile, numberRule, "0", "", unsupported("observers follow the leader, not each other", "")},
	{"oraclePath", "3.7", inFile, anyTextRule, "", "", unsupported("no oracle is supported: with two servers, both must be up", "")},
	{"multiAddress.enabled", "3.6", inFileOrFlag, flagRule, "false", "",
		needless("only the first address is used")},
	{"multiAddress.reachabilityCheckEnabled", "3.6", inFileOrFlag, flagRule, "true", "", needless("only the first address is used")},
	{"multiAddress.reachabilityCheckTimeoutMs", "3.6", inFileOrFlag, numberRule, "1000", "",
		needless("only the first address is used")},
	{"cnxTimeout", "3.4", inFileOrFlag, numberRule, "5000", "QuorumCnxManager", needless(ownElection)},
	{"quorumCnxnTimeoutMs", "3.6", inFileOrFlag, integerRule, "-1", "QuorumPeer", needless(ownElection)},
	{"electionPortBindRetry", "3.5", inFileOrFlag, integerRule, "3", "QuorumCnxManager.Listener",
		needless("the server waits until its own name resolves")},
	{"fastleader.", "3.6", inFileOrFlag, integerRule, "", "FastLeaderElection", needless(ownElection)},
	{"leader.maxTimeToWaitForEpoch", "3.6", inFileOrFlag, integerRule, "-1", "Leader", needless(ownElection)},
	{"leader.maxConcurrentSnapshots", "3.5", inFileOrFlag, integerRule, "10", "LearnerSnapshotThrottler", needless(ownCatchUp)},
	{"leader.maxConcurrentSnapshotTimeout", "3.5", inFileOrFlag, longRule, "5", "LearnerSnapshotThrottler", needless(ownCatchUp)},
	{"leader.maxConcurrentSnapSyncs", "3.6", inFileOrFlag, integerRule, "10", "LearnerMaster", needless(ownCatchUp)},
	{"leader.maxConcurrentDiffSyncs", "3.6", inFileOrFlag, integerRule, "100", "LearnerMaster", needless(ownCatchUp)},
	{"leader.ackLoggingFrequency", "3.6", inFileOrFlag, integerRule, "1000", "Leader", needless(seeMetrics)},
	{"leaderConnectDelayDuringRetryMs", "3.6", inFileOrFlag, integerRule, "100", "Learner", needless(ownElection)},
	{"observer.reconnectDelayMs", "3.6", inFileOrFlag, longRule, "0", "Observer", needless(ownElection)},
	{"observer.election.DelayMs", "3.6", inFileOrFlag, longRule, "200", "Observer", needless(ownElection)},
	{"observerMaster.sizeLimit", "3.6", inFileOrFlag, integerRule, "33554432", "ObserverMaster",
		needless("observers follow the leader")},
	{"ipReachableTimeout", "3.4", inFileOrFlag, integerRule, "", "QuorumPeer.QuorumServer", needless(ownElection)},
	{"kerberos.canonicalizeHostNames", "3.7", inFileOrFlag, trueRule, "false", "QuorumPeer.QuorumServer",
		needless("it is for Kerberos between servers")},
	{"forceSnapshotSync", "3.5", inFileOrFlag, trueRule, "false", "LearnerHandler.syncFollower", needless(forTests)},
}
