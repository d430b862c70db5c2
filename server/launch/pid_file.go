package launch

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/process"
)

// pidFile returns the file with the server's process ID. The only setting that it may need is dataDir.
func (s *Script) pidFile() (string, error) {
	file := os.Getenv("ZOOPIDFILE")
	data, err := config.DataDirectory(s.zoocfg)
	if err == nil {
		file = cmp.Or(file, filepath.Join(data, "zookeeper_server.pid"))
	}
	// A server that was started without the ZOOPIDFILE of the shell files has its process ID in the file found above. Use the shell files'
	// value only if that file names no running server.
	if processFromPIDFile(file) == nil {
		file = cmp.Or(s.variable("ZOOPIDFILE"), file)
	}
	if file == "" {
		return "", wrapAsMisconfigured(err)
	}
	return file, nil
}

// Stop ends the server, and waits until it has ended. It returns the PID file, and whether that named a server.
func (s *Script) Stop() (file string, found bool, err error) {
	if file, err = s.pidFile(); err != nil {
		return "", false, err
	}
	p, err := lookUpPIDFile(file)
	if errors.Is(err, fs.ErrPermission) { // only a warning, because ZooKeeper's script exits with 0 too
		s.printWarning(fmt.Sprintf("a server may still run: %v; run this command as the server's user", err))
	}
	if p == nil {
		return file, false, nil
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return file, true, err
	}
	for processFromPIDFile(file) != nil {
		time.Sleep(stopPoll)
	}
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return file, true, err
	}
	return file, true, nil
}

const stopPoll = 50 * time.Millisecond

// processFromPIDFile returns the server whose process ID is in a file. It returns nil if that process has ended, or if
// another program has reused the ID.
func processFromPIDFile(file string) *os.Process {
	p, _ := lookUpPIDFile(file) // a server that is out of reach counts as none
	return p
}

// lookUpPIDFile is like processFromPIDFile, but also returns the error from reading the file or from reaching the process.
func lookUpPIDFile(file string) (*os.Process, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text))) // 0 if it is no number
	if pid <= 0 || isStalePID(pid) {
		return nil, nil
	}
	p, err := os.FindProcess(pid)
	if err == nil {
		err = p.Signal(syscall.Signal(0))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot signal process %d: %w", pid, err)
	}
	return p, nil
}

// isStalePID reports whether a process ID is known to belong to no running server. A ZooKeeper counts as one, because
// deployment tools such as Ansible roles install the link first, and then restart the ZooKeeper that still runs.
func isStalePID(pid int) bool {
	return process.Identify(pid) == process.OtherProgram || process.IsZombie(pid)
}
