// Package jvm finds a running ZooKeeper among the processes of this machine, and says how it was started. It only reads
// /proc, so it finds nothing on systems other than Linux, and learns less about the processes of other users.
package jvm

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
)

// Process is a running ZooKeeper.
type Process struct {
	ID        int
	User      int
	Directory string // the working directory; "" if it is unknown
	// Options has the environment variables that would give another JVM the same options as this process. That includes
	// the options on this process's command line.
	Options map[string]string
	// Charset names the character set in which the process decodes text, and where that comes from. It is "" for UTF-8,
	// and if it is unknown.
	Charset string
}

// FindZooKeeper returns the ZooKeeper that was started with this file, or nil.
func FindZooKeeper(zoocfg string) *Process {
	wanted, err := os.Stat(zoocfg)
	if err != nil {
		return nil
	}
	all, _ := procfs.AllProcs() // none without /proc
	for _, proc := range all {
		dir := "/proc/" + strconv.Itoa(proc.PID)
		arguments, _ := proc.CmdLine() // empty if the process has ended
		class := slices.IndexFunc(arguments, isServerClass)
		if class < 1 || filepath.Base(arguments[0]) != "java" || class+1 == len(arguments) {
			continue
		}
		if file, err := statAsProcess(dir, arguments[class+1]); err == nil && os.SameFile(file, wanted) {
			return inspectProcess(proc, dir, arguments[1:class])
		}
	}
	return nil
}

func isServerClass(argument string) bool {
	return argument == "org.apache.zookeeper.server.quorum.QuorumPeerMain" ||
		argument == "org.apache.zookeeper.server.ZooKeeperServerMain"
}

// statAsProcess looks up a file as another process would, which matters if that process runs in a container. The argument
// 'dir' is the process's directory in /proc.
func statAsProcess(dir, file string) (os.FileInfo, error) {
	if !filepath.IsAbs(file) {
		return os.Stat(dir + "/cwd/" + file)
	}
	// The root directory of another user's process is not accessible, so look the file up in our own.
	if _, err := os.Stat(dir + "/root"); err != nil {
		return os.Stat(file)
	}
	return os.Stat(dir + "/root" + file)
}

// inspectProcess returns the process that has the given directory in /proc, or nil if it has ended.
func inspectProcess(proc procfs.Proc, dir string, options []string) *Process {
	info, err := os.Stat(dir)
	if err != nil {
		return nil
	}
	p := &Process{ID: proc.PID, Options: map[string]string{}}
	p.User, _ = resources.Owner(info)
	p.Directory, _ = proc.Cwd()
	environment := map[string]string{}
	variables, _ := proc.Environ() // empty for another user's process
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		environment[name] = value
		switch name {
		case "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS":
			p.Options[name] = value
		}
	}
	p.Charset = runtimeOf(dir).nonUTF8Charset(environment, options)
	// Append the command line's options to JDK_JAVA_OPTIONS. That keeps their precedence, because Java reads its
	// command line right after this variable.
	for _, option := range options {
		p.Options["JDK_JAVA_OPTIONS"] += ` "` + strings.ReplaceAll(option, `"`, `"'"'"`) + `"`
	}
	return p
}
