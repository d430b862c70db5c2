package containers

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The directories of the images, for snapshots and for logs.
var (
	inOfficial  = [2]string{"/data", "/datalog"}
	inBitnami   = [2]string{"/bitnami/zookeeper/data", "/bitnami/zookeeper/data"}
	inConfluent = [2]string{"/var/lib/zookeeper/data", "/var/lib/zookeeper/log"}
	inTarball   = [2]string{"/srv/zookeeper", "/srv/zookeeper"}
)

// start is a test case: a container or a machine at its first start with this version.
type start struct {
	name      string
	variables string      // separated by blanks
	volumes   []string    // besides /data and /datalog, which the image declares
	zooKeeper [][2]string // directories with ZooKeeper's data
	earlier   string      // directory in which an earlier version has its data
	files     map[string]string
	machine   bool // a machine with ZooKeeper's usual layout instead of the image; another program has a file in /data
	user      string
	capDrop   bool // root cannot change owners

	serves  string // the directory whose data the server must use; empty for a refusal
	port    int    // 0 for 2181
	refusal string // a part of the refusal's message
}

const (
	anonymous      = "ALLOW_ANONYMOUS_LOGIN=yes "
	confluentPort  = "ZOOKEEPER_CLIENT_PORT=22181 "
	confluentThree = "ZOOKEEPER_SERVER_ID=1 ZOOKEEPER_SERVERS=localhost:2888:3888;localhost:2889:3889;localhost:2890:3890 "
	tarballConfig  = "/opt/zookeeper/conf/zoo.cfg"
)

func starts() []start {
	data := func(all ...[2]string) [][2]string { return all }
	confluentVolumes := inConfluent[:]
	tarball := map[string]string{tarballConfig: "dataDir=/srv/zookeeper\nclientPort=2182\n"}
	return []start{
		{name: "official", zooKeeper: data(inOfficial), serves: "/data"},
		{name: "official, new, not root", user: "1000:1000", serves: "/data"},
		{name: "official with Bitnami's variable", variables: anonymous + "ZOO_MY_ID=1", zooKeeper: data(inOfficial), serves: "/data"},
		{name: "official with Confluent's variable", variables: confluentPort, zooKeeper: data(inOfficial), serves: "/data"},
		{name: "official with leftovers, not root", variables: anonymous + confluentPort, user: "1000:1000", zooKeeper: data(inOfficial), serves: "/data"},
		{name: "official with a zoo.cfg", variables: anonymous, files: map[string]string{"/conf/zoo.cfg": tarball[tarballConfig]},
			zooKeeper: data(inTarball), user: "1000:1000", serves: "/srv/zookeeper", port: 2182},
		{name: "official with a zoo.cfg for another place", files: map[string]string{"/conf/zoo.cfg": tarball[tarballConfig]},
			zooKeeper: data(inOfficial), refusal: "/conf/zoo.cfg"},
		{name: "official with another directory", variables: "ZOO_DATA_DIR=/new ZOO_DATA_LOG_DIR=/new", zooKeeper: data(inOfficial), refusal: "ZOO_DATA_DIR"},
		{name: "official with Bitnami's logins", variables: "ZOO_ENABLE_AUTH=yes ZOO_SERVER_USERS=a ZOO_SERVER_PASSWORDS=b",
			zooKeeper: data(inOfficial), refusal: "ZOO_ENABLE_AUTH"},
		{name: "official with Confluent's servers", variables: confluentPort + confluentThree, zooKeeper: data(inOfficial), refusal: "ZOOKEEPER_SERVERS"},
		{name: "official with an empty volume of Bitnami", volumes: []string{"/bitnami"}, zooKeeper: data(inOfficial), serves: "/data"},
		{name: "new, with a variable whose directory is no volume", variables: confluentPort, serves: "/data", port: 22181},
		{name: "new, with official variables and Bitnami's volume", variables: "ZOO_SERVERS=server.1=localhost:2888:3888;2181",
			volumes: []string{"/bitnami/zookeeper"}, serves: inBitnami[0]},

		{name: "Bitnami without variables", volumes: []string{"/bitnami"}, zooKeeper: data(inBitnami), serves: inBitnami[0]},
		{name: "Bitnami with cap_drop", capDrop: true, volumes: []string{"/bitnami"}, zooKeeper: data(inBitnami), refusal: "as user 1001"},
		{name: "Bitnami with Confluent's variable, not root", variables: confluentPort, user: "1001:1001", zooKeeper: data(inBitnami), serves: inBitnami[0]},
		{name: "Confluent with Bitnami's variable", variables: anonymous + confluentPort, volumes: confluentVolumes, zooKeeper: data(inConfluent),
			serves: inConfluent[0], port: 22181},
		{name: "Confluent, new, with Bitnami's variable", variables: anonymous + confluentPort, volumes: confluentVolumes, serves: inConfluent[0], port: 22181},
		{name: "Confluent with the official number", variables: "ZOO_MY_ID=1 " + confluentPort, zooKeeper: data(inConfluent), serves: inConfluent[0], port: 22181},
		{name: "Confluent with directories that it ignores", variables: confluentPort + "ZOOKEEPER_DATA_DIR=/data ZOOKEEPER_DATA_LOG_DIR=/datalog",
			volumes: confluentVolumes, zooKeeper: data(inConfluent), serves: inConfluent[0], port: 22181},
		{name: "data in two places", variables: anonymous, zooKeeper: data(inOfficial, inBitnami), refusal: "both"},

		{name: "an earlier guess", variables: anonymous, zooKeeper: data(inOfficial), earlier: inBitnami[0], serves: inBitnami[0]},
		{name: "an earlier guess, and the variable is removed", earlier: inBitnami[0], serves: inBitnami[0]},
		{name: "an earlier version obeyed a directory", variables: confluentPort + "ZOOKEEPER_DATA_DIR=/data", volumes: confluentVolumes,
			earlier: "/data", serves: "/data", port: 22181},

		{name: "machine", machine: true, files: tarball, zooKeeper: data(inTarball), serves: "/srv/zookeeper", port: 2182},
		{name: "machine with ZOO_HOME", machine: true, variables: "ZOO_HOME=/opt/zookeeper", files: tarball, zooKeeper: data(inTarball),
			serves: "/srv/zookeeper", port: 2182},
		{name: "machine with an image's variables, not root", machine: true, variables: "ZOO_MY_ID=1 " + confluentPort, user: "1000:1000", files: tarball,
			serves: "/srv/zookeeper", port: 2182},
		{name: "machine with ZOO_HOME and no zoo.cfg", machine: true, variables: "ZOO_HOME=/opt/zookeeper", refusal: "zoo.cfg"},
		{name: "self-built image", machine: true, variables: "ZOO_MY_ID=1", serves: "/data"},
		{name: "machine with an earlier guess", machine: true, variables: "ZOO_HOME=/opt/zookeeper", files: tarball, earlier: "/data",
			refusal: "has kept its data in /data"},
	}
}

// mountVolumes makes the directories in $0 mount points, in the mount namespace of one command.
const mountVolumes = `for dir in $0; do mount --bind "$dir" "$dir" || exit; done; exec "$@"`

// prepare creates the files of a start, in a network of its own.
func (s *start) prepare(t *testing.T) *Container {
	t.Helper()
	container := New(t, filepath.Join(t.TempDir(), "root"), "zoo1", "127.0.0.1 localhost\n")
	container.User = s.user
	container.Environment = strings.Fields(s.variables)
	var volumes []string
	if s.machine {
		container.Plain = true
		processes.Must(t, "install", "-d", container.Root+"/opt/zookeeper/bin", container.Root+"/srv/zookeeper")
		processes.Must(t, "ln", "-s", "/usr/bin/zabkeeper", container.Root+"/opt/zookeeper/bin/zkServer.sh")
		processes.Must(t, "rm", container.Root+"/etc/zabkeeper-image")
	} else {
		for _, dir := range append(inOfficial[:], s.volumes...) {
			processes.Must(t, "install", "-d", container.Root+dir)
			volumes = append(volumes, container.Root+dir)
		}
	}
	for name, text := range s.files {
		container.Write(name, []byte(text), 0o644)
	}
	for _, dirs := range s.zooKeeper {
		processes.Must(t, "install", "-d", container.Root+dirs[0]+"/version-2", container.Root+dirs[1]+"/version-2")
		processes.Must(t, "sh", "-c", `cp "$0"/snapshot.* "$1"/version-2 && cp "$0"/log.* "$2"/version-2`,
			"../../storage/zkfiles/testdata/3.8.6", container.Root+dirs[0], container.Root+dirs[1])
	}
	if s.user != "" {
		processes.Must(t, "find", container.Root, "-not", "-name", "zabkeeper", "-exec", "chown", "-h", s.user, "{}", "+")
	}
	if s.machine {
		container.Write("data/database/table", []byte("rows"), 0o600)
		processes.Must(t, "chown", "-R", "105:105", container.Root+"/data/database")
	}
	container.Enter = []string{"unshare", "--net", "--mount", "sh", "-c", "ip link set lo up; " + mountVolumes, strings.Join(volumes, " ")}
	if s.capDrop {
		container.Enter = append(container.Enter, "setpriv", "--bounding-set=-chown", "--inh-caps=-chown")
	}
	return container
}

// shell runs a command of the shell in the network of a container's server.
func shell(c *Container, port int, args ...string) (string, error) {
	all := []string{"--target", fmt.Sprint(c.PID()), "--net", processes.Binary, "cli", fmt.Sprint("127.0.0.1:", port)}
	out, err := exec.Command("nsenter", append(all, args...)...).CombinedOutput()
	return string(out), err
}

// awaitServer starts a command, and waits until it serves clients or has ended.
func awaitServer(t *testing.T, container *Container, port int, command ...string) {
	t.Helper()
	container.Start(command...)
	processes.Eventually(t, "the server serves or ends", func() bool {
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", container.PID()))
		if filepath.Base(program) != "zabkeeper" { // it may not have its own network yet
			return container.Ended()
		}
		sockets, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", container.PID()))
		more, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp6", container.PID()))
		if !strings.Contains(string(sockets)+string(more), fmt.Sprintf(":%04X ", port)) { // the shell would try for a while
			return false
		}
		_, err := shell(container, port, "ls", "/")
		return err == nil
	})
}

// filesOf returns the name, owner and time of change of every file.
func filesOf(t *testing.T, root string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
		if err == nil {
			all[name] = fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid, info.ModTime())
		}
		return err
	})
	require.NoError(t, err)
	return all
}

// TestStarts: each start serves the right data, also after a restart, or refuses and changes nothing.
func TestStarts(t *testing.T) {
	network.Need(t)
	for _, s := range starts() {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.check(t, s.prepare(t))
		})
	}
}

func (s *start) check(t *testing.T, container *Container) {
	port := cmp.Or(s.port, 2181)
	command := []string{"/usr/bin/zabkeeper", "container"}
	if s.machine {
		command = []string{"/opt/zookeeper/bin/zkServer.sh", "start-foreground"}
	}
	want := []string{"zookeeper"}
	if s.earlier != "" {
		container.Write(s.earlier+"/zoo.cfg", []byte("dataDir="+s.earlier+"\nclientPort=2181\n"), 0o600)
		awaitServer(t, container, 2181, "/usr/bin/zabkeeper", "serve", "--zoocfg", s.earlier+"/zoo.cfg")
		if out, err := shell(container, 2181, "create", "/earlier"); err != nil {
			t.Fatal(out)
		}
		container.Kill()
		want = append(want, "earlier")
	} else if slices.ContainsFunc(s.zooKeeper, func(dirs [2]string) bool { return dirs[0] == s.serves }) {
		want = append(want, "app")
	}
	before := filesOf(t, container.Root)
	for _, round := range []string{"first", "second"} {
		awaitServer(t, container, port, command...)
		if s.serves == "" {
			if !container.Ended() || !strings.Contains(container.LogTail(), s.refusal) || !maps.Equal(before, filesOf(t, container.Root)) {
				t.Errorf("want a refusal with %q, and no change", s.refusal)
			}
			return
		}
		names, err := shell(container, port, "ls", "/")
		for _, name := range want {
			if err != nil || !strings.Contains(names, name) {
				t.Fatalf("at its %s start, the server has no /%s: %v, %s", round, name, err, names)
			}
		}
		if out, err := shell(container, port, "create", "/"+round); err != nil {
			t.Fatal(out)
		}
		want = append(want, round)
		if !s.machine && uid(t, container.PID()) == "0" {
			t.Error("the server runs as root")
		}
		container.Kill()
	}
	if _, err := os.Stat(container.Root + s.serves + "/snap"); err != nil {
		t.Errorf("the data is in another place: %v", err)
	}
	if other := container.Root + "/data/database/table"; s.machine && filesOf(t, container.Root)[other] != before[other] {
		t.Error("another program's file has a new owner")
	}
}

// TestFailedRehearsalEndsTheContainer, so that a rolling update stops. The log has the steps, whatever its level.
func TestFailedRehearsalEndsTheContainer(t *testing.T) {
	network.Need(t)
	s := start{
		variables: "ZOO_LOG_LEVEL=ERROR ZOO_SERVER_ID=1 ZOO_SERVERS=127.0.0.1:2888:3888,127.0.0.2:2888:3888,127.0.0.3:2888:3888",
		zooKeeper: [][2]string{inBitnami},
		files:     map[string]string{inBitnami[0] + "/log/log.0000000100000000": "in the way"},
	}
	container := s.prepare(t)
	container.Start("/usr/bin/zabkeeper", "container")
	processes.Eventually(t, "the server ends", container.Ended)
	require.Contains(t, container.LogTail(), "this server has ZooKeeper's data")
	require.Contains(t, container.LogTail(), "put ZooKeeper's image back")

	// Once it has passed, the ensemble may depend on it.
	logs := container.Root + inBitnami[0] + "/log"
	restartUntil := func(message string) {
		container.Start("/usr/bin/zabkeeper", "container")
		processes.Eventually(t, message, func() bool { return strings.Contains(container.LogTail(), message) })
		container.Kill()
	}
	require.NoError(t, os.Rename(logs, logs+".aside"))
	restartUntil("the servers have no leader")
	require.NoError(t, os.Rename(logs+".aside", logs))
	restartUntil("stop no ZooKeeper")
}

// TestLogThatTheSettingsMiss: a command relies on a variable that only the official image sets.
func TestLogThatTheSettingsMiss(t *testing.T) {
	network.Need(t)
	s := start{
		zooKeeper: [][2]string{inOfficial},
		files:     map[string]string{"/conf/zoo.cfg": "dataDir=/data\nclientPort=2181\n"},
	}
	container := s.prepare(t)
	awaitServer(t, container, 2181, "/bin/zkServer.sh", "start-foreground")
	require.Contains(t, container.LogTail(), "its log is in /datalog")
}
