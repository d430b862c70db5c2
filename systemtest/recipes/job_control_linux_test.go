package recipes_test

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/relay"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const jobSessionTimeout = 4 * time.Second

// guardedJobs keep a file locked while any of their programs exists, even a suspended one.
var guardedJobs = []string{
	`exec sleep 600`,
	`sleep 600 & wait`,
	`trap '' TERM; sleep 600 & wait`,
	`trap '' TSTP; exec sleep 600`,
	`exec timeout 600 sleep 600`,
	`exec cat`, // the terminal stops it in the background
}

const guardedJobStart = `exec 9>guard; flock 9; echo $PPID >holder; `

// shellUser is a person at an interactive shell who has started a lock, while a rival waits for it.
type shellUser struct {
	t                    *testing.T
	dir                  string
	keyboard             *os.File
	shell, front, holder *os.Process   // front is the lock command that was typed; holder is its child, which runs the job
	cut                  func()        // cuts the lock off from its server
	taken                chan struct{} // closed when the rival has the lock
}

// jobControlSteps are what can happen to a job. Errors only mean that an earlier step has ended the terminal or the process.
var jobControlSteps = map[string]func(*shellUser){
	"ctrl-z":      (*shellUser).suspend,
	"ctrl-c":      func(s *shellUser) { s.typeKeys("\x03") },
	"bg":          func(s *shellUser) { s.typeKeys("bg\n") },
	"fg":          func(s *shellUser) { s.typeKeys("fg\n") },
	"kill job":    func(s *shellUser) { s.typeKeys("kill -KILL %1\n") },
	"hang up":     (*shellUser).hangUp,
	"kill shell":  func(s *shellUser) { _ = s.shell.Kill() },
	"kill lock":   func(s *shellUser) { _ = s.front.Kill() },
	"term lock":   func(s *shellUser) { _ = s.front.Signal(syscall.SIGTERM) },
	"kill holder": func(s *shellUser) { _ = s.holder.Kill() },
	"partition":   func(s *shellUser) { s.cut() },
	"go away":     func(s *shellUser) { s.awaitRival(jobSessionTimeout * 3 / 2) },
}

// randomSteps has the steps that leave the job alive several times, so that most sequences reach their end with a job.
var randomSteps = []string{"ctrl-z", "ctrl-z", "ctrl-z", "ctrl-z", "bg", "bg", "bg", "fg", "fg", "fg", "go away", "go away", "partition",
	"partition", "ctrl-c", "kill job", "hang up", "kill shell", "kill lock", "term lock", "kill holder"}

// TestRandomJobControl: whatever happens on the terminal, the rival gets the lock only when the job has ended, and no process is left.
// JOB_SEQUENCES says how many random sequences run.
func TestRandomJobControl(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "flock")
	sequences, err := strconv.Atoi(cmp.Or(os.Getenv("JOB_SEQUENCES"), "20"))
	require.NoError(t, err)
	c := processes.New(t, 1)
	rival := c.Connect(t)
	var all sync.WaitGroup
	slots := make(chan struct{}, 20)
	for seed := range sequences {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(strconv.Itoa(seed), func(t *testing.T) { playSequence(t, c, rival, seed) })
		})
	}
	all.Wait()
}

func playSequence(t *testing.T, c *processes.Cluster, rival *client.Client, seed int) {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	verb := []string{"lock", "elect"}[random.IntN(2)]
	job := guardedJobs[random.IntN(len(guardedJobs))]
	steps := make([]string, 2+random.IntN(5))
	for i := range steps {
		steps[i] = randomSteps[random.IntN(len(randomSteps))]
	}
	t.Logf("%s of %q: %q", verb, job, steps)
	s := newShellUser(t, c, rival, verb, fmt.Sprint("/", seed), job)
	for _, step := range steps {
		jobControlSteps[step](s)
		s.awaitRival(time.Duration(random.IntN(200)) * time.Millisecond)
	}
	jobControlSteps["hang up"](s)
	if slices.Contains(steps, "kill shell") && slices.Contains(steps, "bg") { // a job in the background outlives a killed shell
		jobControlSteps["term lock"](s)
	}
	s.awaitEnd()
}

// TestSuspendedJobKeepsItsLock checks that a suspended job keeps its lock until its shell has ended.
func TestSuspendedJobKeepsItsLock(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "flock")
	c := processes.New(t, 1)
	for _, test := range [][2]string{{"lock", "hang up"}, {"elect", "kill shell"}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			t.Parallel()
			s := newShellUser(t, c, c.Connect(t), test[0], "/"+test[0], guardedJobs[0])
			jobControlSteps["ctrl-z"](s)
			processes.Eventually(t, "the lock is suspended", func() bool { return state(s.front.Pid) == "T" })
			if s.awaitRival(jobSessionTimeout * 3 / 2) {
				t.Error("the suspended job has lost its lock")
			}
			jobControlSteps[test[1]](s)
			s.awaitEnd()
		})
	}
}

// TestElectOnATerminalStandsAgain: each term has another holder, whose command belongs to the same job of the shell.
func TestElectOnATerminalStandsAgain(t *testing.T) {
	t.Parallel()
	dir, user := startOnTerminal(t, `set -- $WRAP
		export ZABKEEPER=$1 ZABKEEPER_SERVERS=$4
		echo ': >first; $ZABKEEPER deleteall /l; exec sleep 600' >term1
		echo 'read -r line </dev/tty; echo $line >second; exec sleep 600' >term2
		exec $ZABKEEPER elect /l sh -c '[ -e first ] && exec sh term2 || exec sh term1'`)
	press(t, user, "2\n")
	awaitNumber(t, filepath.Join(dir, "second"))
	press(t, user, "\x03")
	processes.Eventually(t, "no process is left", func() bool { return len(processesIn(dir)) == 0 })
}

// TestNestedLockEndsWithTheOuterOne: the inner command is a child of a holder, which has left the terminal's session.
func TestNestedLockEndsWithTheOuterOne(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `${WRAP% /l --} --grace 100ms /outer sh -c 'echo $PPID >outer
			$WRAP sh -c "trap \"\" TERM; echo \$\$ >child; exec sleep 600"; exit'
		exec sleep 600`)
	outer := awaitProgram(t, dir, "outer")
	child := awaitProgram(t, dir, "child")
	require.NoError(t, syscall.Kill(outer, syscall.SIGTERM))
	processes.Eventually(t, "the outer lock ends", func() bool { return !runs(outer) })
	if runs(child) {
		t.Error("the inner command runs after the release")
	}
}

// newShellUser starts a shell on a new terminal, types a lock, and returns when its job runs.
func newShellUser(t *testing.T, c *processes.Cluster, rival *client.Client, verb, path, job string) *shellUser {
	t.Helper()
	user := &shellUser{t: t, dir: t.TempDir(), taken: make(chan struct{})}
	link := relay.Start(t, relay.AnyPort, c.Addresses()[0])
	user.cut = link.Blackhole
	user.startShell("JOB=" + guardedJobStart + job)
	user.typeKeys(fmt.Sprintf("%s %s --server %s --session-timeout %v --grace 200ms %s sh -c \"$JOB\"\n",
		processes.Binary, verb, link.Address, jobSessionTimeout, path))
	holder := awaitNumber(t, filepath.Join(user.dir, "holder"))
	user.holder, _ = os.FindProcess(holder) // it cannot fail on Unix
	user.front, _ = os.FindProcess(parentOf(t, holder))

	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	waiting.Go(func() {
		held, err := recipes.NewLock(rival, path, recipes.LockOptions{}).Acquire(t.Context())
		if err != nil {
			return // awaitEnd fails
		}
		defer close(user.taken)
		if user.jobExists() {
			t.Error("the job exists beside the next holder")
		}
		_ = held.Release(t.Context()) // the path is not used again
	})
	return user
}

func (s *shellUser) startShell(variable string) {
	user, program := terminalEnds(s.t)
	// The tests may have inherited ignored signals, which a shell cannot undo.
	cmd := exec.Command("env", "--default-signal", "bash", "--norc", "--noediting", "-i")
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "HISTFILE=/dev/null", variable)
	cmd.Stdin = program
	cmd.Stdout = program
	cmd.Stderr = program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(s.t, cmd.Start())
	s.keyboard = user // too little is printed to fill the terminal, so it needs no reader
	s.shell = cmd.Process
	s.t.Cleanup(func() {
		for _, pid := range processesIn(s.dir) {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			s.t.Logf("process %d is left in state %s: %q", pid, state(pid), name)
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		_ = cmd.Wait()
	})
}

// suspend presses Ctrl-Z, and gives all threads of the lock the time to stop, unless it is in the background. If a shell dies while a
// program is only half stopped, neither the shell nor the kernel continues that program.
func (s *shellUser) suspend() {
	s.typeKeys("\x1a")
	for range 50 {
		threads, _ := procfs.AllThreads(s.front.Pid)
		if !slices.ContainsFunc(threads, func(p procfs.Proc) bool { return state(p.PID) != "T" }) {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// hangUp lets the shell act on HUP before it closes the terminal. If bash sees the end of its input first, it exits without passing HUP
// on to the jobs that run in the background.
func (s *shellUser) hangUp() {
	processes.Eventually(s.t, "the shell ends", func() bool {
		_ = s.shell.Signal(syscall.SIGHUP)
		return !runs(s.shell.Pid)
	})
	_ = s.keyboard.Close()
}

func (s *shellUser) typeKeys(keys string) { _, _ = io.WriteString(s.keyboard, keys) }

func (s *shellUser) awaitRival(limit time.Duration) (taken bool) {
	select {
	case <-s.taken:
		return true
	case <-time.After(limit):
		return false
	}
}

func (s *shellUser) awaitEnd() {
	s.t.Helper()
	if !s.awaitRival(time.Minute) {
		s.t.Fatalf("the lock is still taken; processes: %v", processesIn(s.dir))
	}
	processes.Eventually(s.t, "no process is left", func() bool { return len(processesIn(s.dir)) == 0 })
}

func (s *shellUser) jobExists() bool {
	guard, err := os.Open(filepath.Join(s.dir, "guard"))
	if err != nil {
		s.t.Error(err)
		return false
	}
	defer guard.Close()
	return syscall.Flock(int(guard.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
}

func parentOf(t *testing.T, pid int) int {
	t.Helper()
	p, err := procfs.NewProc(pid)
	require.NoError(t, err)
	stat, err := p.Stat()
	require.NoError(t, err)
	return stat.PPID
}

// processesIn returns the processes that work in a directory of a test.
func processesIn(dir string) (pids []int) {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if cwd, _ := p.Cwd(); cwd == dir {
			pids = append(pids, p.PID)
		}
	}
	return pids
}
