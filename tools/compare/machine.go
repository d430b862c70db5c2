package main

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
)

// machine describes the machine and the software of a report.
type machine struct {
	Date     string            `json:"date"`
	Version  string            `json:"version"` // of zabkeeper
	Commit   string            `json:"commit"`
	CPU      string            `json:"cpu"`
	Cores    int               `json:"cores"`
	MemoryGB float64           `json:"memory_gb"`
	Kernel   string            `json:"kernel"`
	Disk     string            `json:"disk"`
	SyncMs   float64           `json:"sync_ms"` // median time of a 4 KiB write and its sync
	Files    uint64            `json:"open_files_max"`
	Versions map[string]string `json:"versions"`
}

// describe describes this machine as far as possible.
func describe(ctx context.Context, p *plan, data string) (machine, error) {
	m := machine{Date: time.Now().UTC().Format(time.DateOnly), Cores: runtime.NumCPU(),
		Versions: map[string]string{"go": runtime.Version()}}
	m.CPU = fileLine("/proc/cpuinfo", "model name")
	m.Kernel = strings.TrimSpace(fileText("/proc/sys/kernel/osrelease"))
	kb, _ := strconv.ParseFloat(strings.TrimSuffix(fileLine("/proc/meminfo", "MemTotal"), " kB"), 64)
	m.MemoryGB = float64(int(kb/1e5)) / 10
	m.Disk = diskOf(data)
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err == nil {
		m.Files = limit.Max
	}
	if p.program == "" {
		m.Version = product.Version
		m.Commit = commitOfSource(ctx, p.root)
	} else {
		m.Version = versionOf(ctx, p.program)
		m.Commit, m.Versions["go"] = originOf(p.program)
	}
	m.Versions[zabkeeper] = m.Commit
	if slices.Contains(p.peers, zooKeeper) {
		m.Versions[zooKeeper] = zooKeeperVersion
		m.Versions["java"] = firstLine(ctx, p.root, "java", "-version")
	}
	var err error
	m.SyncMs, err = syncTime(data)
	return m, err
}

func commitOfSource(ctx context.Context, root string) string {
	commit := firstLine(ctx, root, "git", "describe", "--always", "--tags")
	// Ignore docs, because an earlier run of this program changes them.
	if firstLine(ctx, root, "git", "status", "--porcelain", "--untracked-files=no", "--", ":!docs") != "" {
		commit += "-dirty"
	}
	return commit
}

func versionOf(ctx context.Context, program string) string {
	line := strings.TrimPrefix(firstLine(ctx, "", program, "version"), "zabkeeper ")
	version, _, _ := strings.Cut(line, " ")
	return version
}

// originOf returns the commit of a program, and the version of Go that built it. If Go has recorded no commit, the name of the
// file is used instead.
func originOf(program string) (commit, goVersion string) {
	commit = filepath.Base(program)
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return commit, "an unknown compiler"
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if revision := settings["vcs.revision"]; revision != "" {
		commit = fmt.Sprintf("%.8s", revision)
	}
	if settings["vcs.modified"] == "true" {
		commit += "-dirty"
	}
	return commit, info.GoVersion
}

func fileText(path string) string {
	b, _ := os.ReadFile(path) // without the file, the value stays unknown
	return string(b)
}

// fileLine returns the value of a line "name : value".
func fileLine(path, name string) string {
	_, v, _ := strings.Cut(client.Line(fileText(path), name), ":")
	return strings.TrimSpace(v)
}

func firstLine(ctx context.Context, dir, command string, args ...string) string {
	cmd := exec.CommandContext(ctx, command, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "unknown"
	}
	line, _, _ := strings.Cut(string(out), "\n")
	return line
}

// diskOf returns the file system and the device of a directory.
func diskOf(dir string) string {
	best, disk := "", "unknown"
	for line := range strings.Lines(fileText("/proc/mounts")) {
		f := strings.Fields(line)
		if len(f) < 3 || len(f[1]) < len(best) {
			continue
		}
		if rest, in := strings.CutPrefix(dir, f[1]); in && (f[1] == "/" || rest == "" || rest[0] == '/') {
			best, disk = f[1], f[2]+" on "+f[0]
		}
	}
	return disk
}

// syncs is the number of syncs to time.
const syncs = 101

// syncTime returns the median time of a 4 KiB write and its sync, in milliseconds.
func syncTime(dir string) (float64, error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close(); _ = os.Remove(f.Name()) }()
	page := make([]byte, 4096)
	var list []float64
	for i := range syncs {
		begin := time.Now()
		if _, err := f.WriteAt(page, int64(i)*int64(len(page))); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
		list = append(list, float64(time.Since(begin).Microseconds())/1e3)
	}
	return median(list), nil
}

// busyTime returns the CPU time that all processes on the machine have used.
func busyTime() time.Duration {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	s, _ := proc.Stat()
	c := s.CPUTotal // user time already includes the time of virtual machines
	return time.Duration((c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal) * float64(time.Second))
}

func (m *machine) String() string {
	return fmt.Sprintf("%d cores of %s, %.1f GB of memory, %s (a 4 KiB write and its sync: %.2f ms), Linux %s", m.Cores,
		m.CPU, m.MemoryGB, m.Disk, m.SyncMs, m.Kernel)
}
