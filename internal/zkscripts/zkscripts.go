// Package zkscripts finds the directories in which ZooKeeper's scripts look for settings, for the links zkServer.sh and zkCli.sh.
// They depend on where the link is, or on the container image, and never on the working directory.
package zkscripts

import (
	"os"
	"os/exec"
	"path/filepath"
)

// SystemDirectories are where the packages of distributions keep ZooKeeper's settings.
var SystemDirectories = []string{"/etc/zookeeper/conf", "/etc/zookeeper"}

// InOwnImage reports whether the file exists that only packaging/container/Dockerfile installs.
func InOwnImage() bool {
	_, err := os.Stat("/etc/zabkeeper-image")
	return err == nil
}

// binDirectory returns the directory of the link by which this program was started, or "" if that is unknown.
func binDirectory() string {
	link, _ := exec.LookPath(os.Args[0]) // also with an error, if it is in the working directory
	if link == "" {
		return ""
	}
	dir, err := filepath.Abs(filepath.Dir(link))
	if err != nil {
		return ""
	}
	return dir
}

// BesideLink returns the directory with the settings of the installation that has the link, or "" if there is none.
func BesideLink() string {
	bin := binDirectory()
	if bin == "" {
		return ""
	}
	prefixes := []string{filepath.Dir(bin)}
	if physical, err := filepath.EvalSymlinks(bin); err == nil { // for the scripts, the kernel resolves bin/..
		prefixes = append([]string{filepath.Dir(physical)}, prefixes...)
	}
	for _, prefix := range prefixes {
		for _, name := range []string{"conf", "etc/zookeeper"} {
			dir := filepath.Join(prefix, name)
			if info, err := os.Stat(dir); err == nil && info.IsDir() {
				return dir
			}
		}
	}
	return ""
}

// SetVariables sets what the scripts set before they read zookeeper-env.sh and java.env.
func SetVariables() {
	bin := binDirectory()
	if bin == "" {
		return
	}
	for name, value := range map[string]string{"ZOOBINDIR": bin, "ZOOKEEPER_PREFIX": bin + "/.."} {
		if os.Getenv(name) == "" {
			_ = os.Setenv(name, value) // the name is valid
		}
	}
}
