package applications

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const teamRules = `["/"]
["/kafka"]
write = ["sasl:kafka"]
["/teams/search"]
write = ["sasl:search"]
`

// teams are Kafka and a program with Curator's recipes, on one cluster whose access rules deny access to the root.
type teams struct {
	*testing.T
	cluster        *processes.Cluster
	servers        string
	rulesFile      string // the file
	kafka, curator work
	steps          int
}

// TestApplicationsSideBySide has both teams work through a change of their passwords and the loss of the leader.
func TestApplicationsSideBySide(t *testing.T) {
	if *chosenApplications != "all" && !slices.Contains(strings.Split(*chosenApplications, ","), "Teams") {
		t.Skip("takes minutes and downloads Kafka; 'make applications ONLY=Teams' runs it")
	}
	kafkaJars, _, err := install("Kafka")
	require.NoError(t, err)
	curatorJars := processes.Compile(t, processes.NeedJavaClients(t), "Work.java", "CuratorTeamWork.java")
	s := &teams{T: t, rulesFile: write(t, "access.toml", teamRules)}
	s.cluster = processes.NewWith(t, 3, s.settings("first", ""))
	s.servers = strings.Join(s.cluster.Addresses(), ",")
	_, err = s.connectAs("admin", "admin").Create(t.Context(), "/teams", nil, client.CreateOptions{})
	require.NoError(t, err)

	var files, addresses []string
	var brokers []*process.Process
	for i, port := range processes.FreePorts(t, 3) {
		files = append(files, write(t, "server.properties", fmt.Sprintf(broker, i, port, s.servers, t.TempDir())))
		brokers = append(brokers, startJava(t, kafkaJars, s.login("kafka", "first"), "kafka.Kafka", files[i]))
		addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", port))
	}
	s.kafka = startWork(t, kafkaJars, "KafkaWork", strings.Join(addresses, ","))
	startCurator := func(password string) {
		s.curator = startClient(t, "Curator", slices.Concat([]string{"java"}, quickJava,
			[]string{s.login("search", password), "-cp", curatorJars, "CuratorTeamWork", s.servers, "teams/search"})...)
	}
	startCurator("first")
	s.work()

	s.reload(s.settings("second", "first"))
	for _, user := range []string{"kafka", "search"} {
		processes.Eventually(t, "the log names "+user, func() bool { return s.logged("sasl:"+user, "still uses an old password") })
	}
	s.restartLeader() // their clients log in again, with the old passwords

	s.stopCurator()
	startCurator("second")
	for i, b := range brokers {
		b.End(time.Minute)
		startJava(t, kafkaJars, s.login("kafka", "second"), "kafka.Kafka", files[i])
		watcher := s.connectAs("kafka", "second")
		processes.Eventually(t, "the broker is back", func() bool {
			_, _, err := watcher.Get(t.Context(), fmt.Sprint("/kafka/brokers/ids/", i))
			return err == nil
		})
	}
	s.reload(s.settings("second", ""))
	s.restartLeader()

	for _, w := range []work{s.kafka, s.curator} {
		found, err := w.check(s.steps)
		require.NoError(t, err)
		t.Log(found)
	}
	if s.logged("sasl:kafka", "has refused") || s.logged("", "no longer valid") {
		t.Error("a broker was refused, or a client has kept its old password")
	}
	if _, _, err := s.connectAs("kafka", "second").Get(t.Context(), "/teams/search/count"); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("Kafka's user reads Curator's znode: %v", err)
	}
}

// settings returns the settings of the servers, with the same passwords for both teams.
func (s *teams) settings(password, old string) string {
	text := fmt.Sprintf("access_file = %q\n[sasl]\nsuper_users = ['admin']\nusers = { admin = 'admin', kafka = %q, search = %[2]q }\n", s.rulesFile, password)
	if old != "" {
		text += fmt.Sprintf("old_passwords = { kafka = %q, search = %[1]q }\n", old)
	}
	return text
}

// login returns the flag with which Java logs a user in.
func (s *teams) login(user, password string) string {
	const section = "Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=%q password=%q; };"
	return "-Djava.security.auth.login.config=" + write(s.T, "jaas.conf", fmt.Sprintf(section, user, password))
}

func (s *teams) connectAs(user, password string) *client.Client {
	return processes.Connect(s.T, client.Options{Servers: s.cluster.Addresses(), SASL: &client.SASL{User: user, Password: password}})
}

func (s *teams) stopCurator() {
	require.NoError(s, s.curator.(*clientWork).requests.(io.Closer).Close())
}

func (s *teams) work() {
	s.Helper()
	for range 2 {
		if err := errors.Join(s.kafka.step(s.steps), s.curator.step(s.steps)); err != nil {
			s.Fatalf("step %d: %v", s.steps, err)
		}
		s.steps++
	}
}

func (s *teams) reload(settings string) {
	s.cluster.Configure(settings)
	for _, server := range s.cluster.Servers {
		reloads := func() int { return strings.Count(server.ReadLog(), "settings reloaded") }
		before := reloads()
		server.Signal(syscall.SIGHUP)
		processes.Eventually(s.T, "the server has reloaded", func() bool { return reloads() > before })
	}
}

// restartLeader kills the leader, has the teams work without it, and starts it again.
func (s *teams) restartLeader() {
	leader := s.cluster.AwaitLeader()
	leader.Kill()
	s.work()
	s.cluster.Start(leader)
	s.cluster.AwaitServing(leader)
}

// logged reports whether a line in a server's log has both texts.
func (s *teams) logged(who, message string) bool {
	for _, server := range s.cluster.Servers {
		for line := range strings.Lines(server.ReadLog()) {
			if strings.Contains(line, who) && strings.Contains(line, message) {
				return true
			}
		}
	}
	return false
}
