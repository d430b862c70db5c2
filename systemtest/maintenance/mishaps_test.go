package maintenance_test

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// mishap is a chore that spans runs, so that files of different ages or histories meet. It begins and ends with stopped servers.
type mishap struct {
	name string
	do   func(s *site, affected []*machine)
}

var mishaps = []mishap{
	{"copy in two passes", (*site).copyInTwoPasses},
	{"rehearse a move", (*site).rehearseMove},
	{"put back an older dataDir", (*site).putBackData},
	{"put back an older log", (*site).putBackLog},
	{"mount late", (*site).mountLate},
	{"swap the folders", (*site).swapFolders},
	{"fail a start on a new disk", (*site).failStart},
}

// copyOver does what rsync does without --delete. A running server may rename a file under it, which the next attempt does not meet.
func (m *machine) copyOver(flags, from, to string) {
	m.t.Log("cp", flags, from, to)
	processes.Eventually(m.t, "the copy succeeds", func() bool {
		_, err := processes.Command("", "cp", flags, "--remove-destination", from+"/.", to)
		return err == nil
	})
}

func (m *machine) copyToNewPlace(flags, folder string) string {
	place := m.newPlace()
	m.copyOver(flags, folder, place)
	return place
}

// exchange stands for mounting a disk over a folder, and for unmounting it: the hidden files still exist.
func (m *machine) exchange(a, b string) {
	m.t.Log("exchange", a, b)
	require.NoError(m.t, os.Rename(a, a+".hidden"))
	require.NoError(m.t, os.Rename(b, a))
	require.NoError(m.t, os.Rename(a+".hidden", b))
}

func (m *machine) logFolder() string { return resolved(m.Data + "/log") }

// hasLogDisk reports whether the log is in a dataLogDir outside of the data directory.
func (m *machine) hasLogDisk() bool {
	return m.logDir != "" && m.logFolder() == resolved(m.logDir)+"/zabkeeper/log" && !isIn(m.logDir, m.Data) &&
		!isIn(m.logFolder(), resolved(m.Data))
}

// copyInTwoPasses copies the running servers to new disks, and again after their end.
func (s *site) copyInTwoPasses(affected []*machine) {
	s.start()
	data, logs := map[*machine]string{}, map[*machine]string{}
	for _, m := range affected {
		data[m] = m.copyToNewPlace("-a", m.Data)
		if m.hasLogDisk() {
			logs[m] = m.copyToNewPlace("-a", m.logDir)
		}
	}
	s.readAndWrite()
	s.stop()
	for _, m := range affected {
		m.copyOver("-a", m.Data, data[m])
		if logs[m] != "" {
			m.copyOver("-a", m.logDir, logs[m])
			m.logDir = logs[m]
		}
		m.Data = data[m]
	}
}

// rehearseMove runs copies of all servers at other addresses. The real move then copies over them.
func (s *site) rehearseMove(affected []*machine) {
	s.start()
	whileRunning := s.random.IntN(2) == 0
	if !whileRunning {
		s.stop()
	}
	trial := &site{t: s.t, random: s.random, prefix: "rehearsal"}
	specs := processes.Loopback(s.t, len(s.machines))
	for _, m := range s.machines {
		twin := newMachine(s.t, m.ID, specs, 0)
		twin.Dir = m.Dir
		twin.style = byZooCfg
		twin.logDir = ""
		twin.Data = m.copyToNewPlace("-RLp", m.Data)
		trial.machines = append(trial.machines, twin)
	}
	trial.written = slices.Clone(s.written)
	if whileRunning {
		s.readAndWrite()
		s.stop()
	}
	trial.start()
	for range s.random.IntN(8) {
		trial.readAndWrite()
	}
	trial.stop()
	if !whileRunning || s.random.IntN(2) == 0 {
		s.start()
		s.stopBy(s.random.IntN(2) == 0)
	}
	for _, m := range affected {
		original := m.Data
		m.Data = trial.machines[m.ID-1].Data
		m.logDir = ""
		m.copyOver("-RLp", original, m.Data)
		if refusal, err := m.check(); err != nil && !advice.MatchString(refusal) {
			require.False(s.t, m.tryStart())
			require.Contains(s.t, refusal, "copy it again, into empty folders")
			m.Data = m.copyToNewPlace("-RLp", original)
		}
	}
}

// putBackData replaces a lost data directory by an earlier copy, which may include the log of that time.
func (s *site) putBackData(affected []*machine) {
	s.start()
	s.stop()
	saved := map[*machine]string{}
	for _, m := range affected {
		if m.hasLogDisk() {
			saved[m] = m.copyToNewPlace([]string{"-a", "-RLp"}[m.random.IntN(2)], m.Data)
		}
	}
	s.start()
	s.stop()
	for m, place := range saved {
		m.exchange(resolved(m.Data), place)
		m.command("rm", "-r", place)
	}
}

// putBackLog tries an earlier copy of the log, and returns to the real one.
func (s *site) putBackLog(affected []*machine) {
	s.start()
	saved := map[*machine]string{}
	for _, m := range affected {
		saved[m] = m.copyToNewPlace("-a", m.logFolder())
	}
	s.readAndWrite()
	s.stopBy(false) // after a crash, nothing says where the log has ended
	for m, place := range saved {
		m.exchange(m.logFolder(), place)
		if m.tryStart() { // a snapshot has all writes, as the next run checks
			m.stop(false)
			continue
		}
		m.exchange(m.logFolder(), place)
	}
}

// mountLate starts the servers on the outdated folders below their mount points, and mounts the disks while they run.
func (s *site) mountLate(affected []*machine) {
	s.start()
	s.stop()
	var toggles []func()
	for _, m := range affected {
		data := resolved(m.Data)
		for _, folder := range []string{data, m.logFolder(), resolved(data + "/snap")} {
			if folder == data || !isIn(folder, data) {
				hidden := m.copyToNewPlace("-a", folder)
				toggles = append(toggles, func() { m.exchange(folder, hidden) })
			}
		}
	}
	toggleMounts := func() {
		for _, toggle := range toggles {
			toggle()
		}
	}
	outdated := &site{t: s.t, random: s.random, prefix: "stray", machines: affected, written: slices.Clone(s.written)}
	s.start()
	s.stop()

	toggleMounts()
	for _, m := range affected {
		m.start()
	}
	if len(affected) == len(s.machines) {
		outdated.readAndWrite()
	}
	outdated.signal("STOP") // unlike a mount, an exchange takes several steps
	toggleMounts()
	outdated.signal("CONT")
	outdated.stopBy(false)
}

func (s *site) signal(name string) {
	for _, m := range s.machines {
		m.command("kill", "-"+name, fmt.Sprint(m.PID()))
	}
}

func (s *site) swapFolders(affected []*machine) {
	for _, m := range affected {
		if !m.hasLogDisk() {
			continue
		}
		data, logs := resolved(m.Data), resolved(m.logDir)
		m.exchange(data, logs)
		require.False(s.t, m.tryStart(), "the server starts without its data")
		m.exchange(data, logs)
	}
}

// failStart mounts a copy of the log. The start fails at a port, so the operator returns to the old disk.
func (s *site) failStart(affected []*machine) {
	for _, m := range affected {
		log := m.logFolder()
		other := m.copyToNewPlace("-a", log)
		m.exchange(log, other)
		port, err := net.Listen("tcp", m.Client)
		require.NoError(s.t, err)
		out, err := processes.Run(append([]string{"serve"}, m.flags()...)...)
		require.Error(s.t, err)
		s.t.Log(strings.TrimSpace(out))
		require.NoError(s.t, port.Close())
		m.exchange(log, other)
	}
}
