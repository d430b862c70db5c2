package maintenance_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The ways to give a server its settings.
const (
	byFlags = iota
	byTOML
	byZooCfg
)

// machine has a server and its disks, which are the folders in Dir.
type machine struct {
	*processes.Server
	t       *testing.T
	random  *rand.Rand
	members []processes.Spec
	etc     string // the folder of the settings
	disks   int    // how many have been added

	style  int
	logDir string // dataLogDir; "" for none

	shownLog      string          // dataLogDir as the last run has shown it; "" after an earlier release
	storedAtStart map[string]bool // see storedWrites

	takesNoSnapshots bool
}

func newMachine(t *testing.T, id int, members []processes.Spec, seed int) *machine {
	m := &machine{
		Server:  processes.NewServer(id, resolved(t.TempDir()), members[id-1]),
		t:       t,
		random:  rand.New(rand.NewPCG(uint64(seed), 1)),
		members: members,
		etc:     t.TempDir(),
	}
	m.Data = m.newPlace()
	require.NoError(t, os.Mkdir(m.Data, 0o750))
	m.style = m.random.IntN(3)
	if m.random.IntN(4) > 0 {
		m.nameEmptyLogDir()
	}
	t.Cleanup(func() {
		if m.Running() {
			m.Kill()
		}
	})
	return m
}

// newPlace returns an unused name on a new disk. Some have a space, for the commands in the advice.
func (m *machine) newPlace() string {
	m.disks++
	disk := filepath.Join(m.Dir, fmt.Sprint("disk", m.disks))
	require.NoError(m.t, os.Mkdir(disk, 0o750))
	return filepath.Join(disk, []string{"zk", "zk files"}[m.random.IntN(2)])
}

func (m *machine) command(args ...string) {
	m.t.Log(strings.Join(args, " "))
	processes.Must(m.t, args...)
}

func (m *machine) write(dir, name, text string) string {
	file := filepath.Join(dir, name)
	require.NoError(m.t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// flags writes the settings, and returns the flags that name them.
func (m *machine) flags() []string {
	var table, lines string
	for i, s := range m.members {
		table += fmt.Sprintf("%d %s %d %d %d\n", i+1, s.Host, s.Ports[0], s.Ports[1], s.Ports[2])
		lines += fmt.Sprintf("server.%d=%s:%d:%d;%[2]s:%[5]d\n", i+1, s.Host, s.Ports[1], s.Ports[0], s.Ports[2])
	}
	id := strconv.Itoa(m.ID)
	if m.style == byZooCfg {
		m.write(m.Data, "myid", id)
		text := lines + "admin.enableServer=false\n4lw.commands.whitelist=*\ntxnLogSizeLimitInKb=1024\ndataDir=" + m.Data + "\n"
		if !m.takesNoSnapshots {
			text += "snapCount=8\n"
		}
		if m.logDir != "" {
			text += "dataLogDir=" + m.logDir + "\n"
		}
		return []string{"--zoocfg", m.write(m.etc, "zoo.cfg", text)}
	}
	flags := []string{"--id", id, "--nodes", m.write(m.etc, "nodes.txt", table)}
	text := "four_letter_words = ['*']\nsegment_bytes = 1048576\n"
	if m.style == byTOML {
		text += "data = '" + m.Data + "'\n"
	} else {
		flags = append(flags, "--data", m.Data)
	}
	return append(flags, "--config", m.write(m.etc, "server.toml", text))
}

// launch reports whether the server starts.
func (m *machine) launch(program string) bool {
	m.t.Logf("%s starts with style %d, dataDir=%s, dataLogDir=%s", filepath.Base(program), m.style, m.Data, m.logDir)
	require.NoError(m.t, os.RemoveAll(m.Log))
	m.storedAtStart = m.storedWrites()
	m.Args = append([]string{program, "serve"}, m.flags()...)
	require.NoError(m.t, m.Launch())
	processes.Eventually(m.t, "the server answers or ends", func() bool { return m.Ended() || m.Word("ruok") == "imok" })
	return m.Running()
}

func (m *machine) check() (string, error) {
	return processes.Run(append([]string{"config", "check"}, m.flags()...)...)
}

// tryStart reports whether the server starts, which 'config check' must predict.
func (m *machine) tryStart() bool {
	prediction, err := m.check()
	m.t.Log(prediction)
	started := m.launch(processes.Binary)
	require.Equal(m.t, started, err == nil, "config check was wrong:\n%s", m.ReadLog())
	if !started {
		require.Contains(m.t, m.LastLines(1), m.Dir, "the refusal names no place")
		m.requireNothingDestroyed()
	}
	return started
}

// advice matches a shell command in a message.
var advice = regexp.MustCompile(`run '((?:\(flock|ln|mv|mkdir|test|unlink) [^']*)'`)

// start starts the server, and follows its advice if it refuses.
func (m *machine) start() {
	if !m.tryStart() {
		m.followAdvice()
		require.True(m.t, m.tryStart(), "the advice has not helped")
	}
}

func (m *machine) followAdvice() {
	commands := advice.FindAllStringSubmatch(m.LastLines(1), -1)
	require.NotEmpty(m.t, commands, "no advice:\n%s", m.ReadLog())
	m.command("sh", "-c", commands[m.random.IntN(len(commands))][1])
}

func (m *machine) stop(crash bool) {
	m.end(crash)
	m.requireNothingDestroyed()
}

func (m *machine) end(crash bool) {
	if crash {
		m.Kill()
	} else {
		m.End(time.Minute)
	}
}

// readPlaces asks the running server where its files are. If that is not where the settings say, it must report it.
func (m *machine) readPlaces() {
	conf := m.Word("conf")
	require.Equal(m.t, m.Data, client.Line(conf, "dataDir="))
	m.shownLog = client.Line(conf, "dataLogDir=")
	if m.logDir == "" || m.shownLog == m.logDir {
		return
	}
	status, _ := processes.Run("status", m.Client)
	require.Contains(m.t, status, "dataLogDir")
	require.Contains(m.t, m.ReadLog(), "dataLogDir")
}

// files returns the size and time of each file on the disks, and follows no link.
func (m *machine) files() map[string]string {
	all := map[string]string{}
	require.NoError(m.t, filepath.Walk(m.Dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() { // a running server may have renamed it
			all[name] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return nil
	}))
	return all
}

// placesInUse returns the folders that the server has shown, and that of the snapshots, which the operator may have linked.
func (m *machine) placesInUse() []string {
	return []string{resolved(m.Data), resolved(m.shownLog), resolved(m.Data + "/snap")}
}

func (m *machine) requireChangesOnlyWhereShown(before map[string]string) {
	for name, state := range m.files() {
		if state == before[name] {
			continue
		}
		places := m.placesInUse()
		if strings.HasPrefix(filepath.Base(name), "log.") {
			places = []string{resolved(m.shownLog)}
		}
		isShown := slices.ContainsFunc(places, func(dir string) bool { return isIn(name, dir) })
		require.True(m.t, isShown, "the server has written %s, but shows %v", name, places)
	}
}

func isIn(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }

func resolved(name string) string {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		return target
	}
	return name
}
