package compatibility

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// acceptedDifference is a known difference between two views, which the comparison ignores.
type acceptedDifference struct {
	questions string // a regular expression for the keys of a view
	text      string // a regular expression for what is removed from both answers
	why       string
}

// everything is the text of a difference that covers a whole answer.
const everything = `(?s).+`

// remainingDifferences must agree with docs/migrate/coverage.md and docs/design/migration.md, which describe them.
var remainingDifferences = []acceptedDifference{
	// The answers of servers.
	{`srvr|stat$`, `(^(Warning|Waiting): .*\n)+\z`,
		"Datadog reads the lines before these by position, and stops there."},
	{`conf$|/configuration`, `/version-2`,
		"zabkeeper's files are not in that folder. A script that copied it would back up the outdated files of a ZooKeeper."},
	{`initial_configuration`, `^initial_configuration = .*\n`,
		"zabkeeper shows the lines of conf. ZooKeeper shows its file, but null in an ensemble. No known program reads it."},
	{`envi$|environment`, `^(java|go|jvm\.memory)\..*\n`,
		"There is no JVM."},
	{`system_properties`, `^.* =.*\n`,
		"There is no JVM."},
	{`: dump`, `^(N expire .*|Local Sessions\(N\):)\n|^Connections dump:\n(?s:.*)`,
		"zabkeeper keeps no sets of what expires at the same time, and ZooKeeper lists no connections with Netty. " +
			"zk-shell reads the lines of ephemerals and connections, which TestConformance compares."},
	{`/dump`, `^expiry_time_to_session_ids.*\n`,
		"ZooKeeper also lists times at which no session expires, and no sessions on a follower. No known program reads it."},
	{`/observers`, `^observers\[\]/(established|packets_\w+|queued_packets|remote_socket_address|requests) .*\n`,
		"A leader does not count the packets of each observer."},
	{`no quorum: hash`, `\n\z`,
		"ZooKeeper ends this sentence with a newline for all other words."},
	{`no quorum: /commands/monitor`, `^(no JSON|command = .*|error = .*)\n`,
		"The status is the same. ZooKeeper sends the page of an exception, and zabkeeper the reason."},
	{`mntr|monitor`, `^\w+_zookeeper_write_per_namespace\s.*\n`,
		"ZooKeeper counts its own changes of /zookeeper/config as writes of clients."},
	{`/connections|cons$`, `^.*(last_operation = "(CLOS|SESS|NA)"|lop=CLOS).*\n`,
		"Both servers may still list a connection that the test has just closed."},
	{`read-only: /commands/(connections|stats)`, `^connections.*\n`,
		"The same, in a state in which the test has no other connection."},

	// A stand-in passes its clients on to the ZooKeeper that leads, which has their sessions and watches.
	{`stand-in: (/commands/)?(dump|hash|last_snapshot)$`, everything,
		"It refuses these, and says whom to ask."},
	{`stand-in: (cons|wchc|wchp|/commands/watches(_by_path)?)$`, everything,
		"It has no sessions or watches to list."},
	{`stand-in: (stat|/commands/(connections|stats))$`, `^( /|connections).*\n`,
		"It has no sessions to list."},
	{`stand-in: (mntr|/commands/monitor)`, `^\w*(approximate_data_size|ephemerals_count|watch_count|(global|local)_sessions|per_namespace|` +
		`sync_time|quorum_ack_latency|quorum_size|proposal_count|_received_count|ttl_node_\w+)\s.*\n`,
		"It leaves out what it does not know, because a zero could raise an alert."},
	{`stand-in: conf`, `^data\w+Size=.*\n|\nversion=0\z`,
		"It has no files of its own yet, and no version of the configuration."},

	// The scripts.
	{`zkServer`, `^err: .*\n`,
		"Here, ZooKeeper names its file and JMX, and zabkeeper its log or the cause of a failure."},
	{`zkServer.sh status`, `^out: Client port (not )?found.*\n`,
		"These lines differ among ZooKeeper's versions. Scripts look for the line with the mode."},
	{`zkServer.sh stop`, ` \(.*\)$`,
		"zabkeeper also says this if the file names a process that has ended."},
	{`zkServer.sh version`, `^out: .*\n`,
		"zabkeeper says what it is. The known scripts that read this line check that they have installed one exact version."},
	{`zkCli`, `^(out: (Connecting to .*|WATCHER::|WatchedEvent state:\w+ type:None .*|Welcome to .*|JLine .*|` +
		`.* Exiting JVM .*|)|err: SLF4J.*)\n`,
		"ZooKeeper mixes these lines and its log into the results, at varying places, so scripts must already skip them."},
	{`zkCli.sh "(get|nonesuch\\n)"`, `^err: .*\n`,
		"Each shell explains its own usage."},
	{`zkCli.sh "listquota`, `^err: absolute path .*\n|;(byte|count)HardLimit=-1`,
		"ZooKeeper also names the znode with the limits, and sorts them by their names."},
}

// missingMetrics returns the difference that the manual's table of missing metrics describes.
func missingMetrics(t *testing.T) acceptedDifference {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/metrics.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## ZooKeeper's metrics that are missing")
	section, _, _ = strings.Cut(section, "\n#")
	var names []string
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(section, -1) {
		for _, name := range regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(cell, -1) {
			names = append(names, strings.ReplaceAll(name[1], "*", `\w*`))
		}
	}
	return acceptedDifference{`mntr|monitor`, `^(zk_)?((avg|min|max|cnt|sum|p\d+)_)?(N_)?(` + strings.Join(names, "|") + `)\s.*\n`,
		"They describe parts that zabkeeper does not have. Datadog and Telegraf report the metrics that they find."}
}

// compareViews reports the differences that are not listed.
func compareViews(t *testing.T, theirs, ours view) {
	t.Helper()
	if got, want := slices.Sorted(maps.Keys(ours)), slices.Sorted(maps.Keys(theirs)); !slices.Equal(got, want) {
		t.Fatalf("the servers were in other states:\nZooKeeper %q\nzabkeeper %q", want, got)
	}
	for _, d := range append(slices.Clip(remainingDifferences), missingMetrics(t)) {
		questions, text := regexp.MustCompile(d.questions), regexp.MustCompile("(?m)"+d.text)
		for question := range theirs {
			if questions.MatchString(question) {
				theirs[question] = text.ReplaceAllString(theirs[question], "")
				ours[question] = text.ReplaceAllString(ours[question], "")
			}
		}
	}
	for _, question := range slices.Sorted(maps.Keys(theirs)) {
		want, got := theirs[question], ours[question]
		if strings.HasSuffix(question, "mntr") || strings.HasSuffix(question, "/monitor") {
			got = withoutOwnMetrics(got, want)
		}
		if got == want {
			continue
		}
		if missing, added := linesOnlyIn(want, got), linesOnlyIn(got, want); missing != nil || added != nil {
			t.Errorf("%s\nonly ZooKeeper: %q\nonly zabkeeper: %q", question, missing, added)
		} else {
			t.Errorf("%s\nZooKeeper: %q\nzabkeeper: %q", question, want, got)
		}
	}
}

// withoutOwnMetrics removes the metrics that only zabkeeper has. They are harmless, because Datadog and Solr's status page find
// metrics by their names.
func withoutOwnMetrics(ours, theirs string) string {
	added := linesOnlyIn(ours, theirs)
	lines := slices.Collect(strings.Lines(ours))
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return metric.MatchString(line) && slices.Contains(added, line)
	}), "")
}

var metric = regexp.MustCompile(`^(zk_\w+\t|\w+ = )`)

func linesOnlyIn(text, other string) (only []string) {
	others := slices.Collect(strings.Lines(other))
	for line := range strings.Lines(text) {
		if !slices.Contains(others, line) {
			only = append(only, line)
		}
	}
	return only
}
