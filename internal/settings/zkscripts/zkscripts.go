// Package zkscripts finds the directories in which ZooKeeper's scripts look for settings. zabkeeper needs them when it
// is started through a link named zkServer.sh or zkCli.sh, in place of those scripts. The directories depend on where
// the link is, or on the container image, and never on the working directory. The package also runs the shell files in
// those directories with bash, to learn the variables that they set.
package zkscripts

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// SystemDirectories are where the packages of distributions keep ZooKeeper's settings.
var SystemDirectories = []string{"/etc/zookeeper/conf", "/etc/zookeeper"}

// InOwnImage reports whether the program runs in zabkeeper's container image. It looks for a file that only
// packaging/container/Dockerfile installs.
func InOwnImage() bool {
	_, err := os.Stat("/etc/zabkeeper-image")
	return err == nil
}

// binDirectory returns the directory of the link by which this program was started, or "" if that is unknown.
func binDirectory() string {
	// For a link in the working directory, LookPath returns ErrDot, but also the path.
	link, _ := exec.LookPath(os.Args[0])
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
func BesideLink() string { return OfLink().Settings() }

// Installation is a directory tree like that of ZooKeeper's archive.
type Installation struct {
	Bin string // the directory with the scripts, or the links in their place; "" if it is unknown
}

// OfLink returns the installation that has the link by which this program was started.
func OfLink() Installation { return Installation{binDirectory()} }

// ZkEnv returns the file that zkServer.sh sources, or "" if there is none.
func (i Installation) ZkEnv() string {
	for _, file := range []string{i.Bin + "/../libexec/zkEnv.sh", i.Bin + "/zkEnv.sh"} {
		if _, err := os.Stat(file); err == nil && i.Bin != "" {
			return file
		}
	}
	return ""
}

// HasShellFiles reports whether the installation or one of dirs has a file that a shell would run.
func (i Installation) HasShellFiles(dirs ...string) bool {
	has := func(dir string) bool { return dir != "" && len(shellFiles(dir)) > 0 }
	return i.ZkEnv() != "" || has(i.Settings()) || slices.ContainsFunc(dirs, has)
}

// HasLink reports whether zkServer.sh has been replaced by a binary, or by a link to one. It assumes so if the file
// does not begin with "#!", as ZooKeeper's script does.
func (i Installation) HasLink() bool {
	f, err := os.Open(filepath.Join(i.Bin, "zkServer.sh"))
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // it was only read
	var first [2]byte
	_, err = io.ReadFull(f, first[:])
	return err == nil && string(first[:]) != "#!"
}

// Settings returns the directory with the installation's settings, or "" if there is none.
func (i Installation) Settings() string {
	bin := i.Bin
	if bin == "" {
		return ""
	}
	prefixes := []string{filepath.Dir(bin)}
	// The scripts use the path "bin/..". If bin is a symbolic link, the kernel resolves that path to the parent of the
	// link's target, so try that parent first.
	if physical, err := filepath.EvalSymlinks(bin); err == nil {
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

// Variables returns the variables that ZooKeeper's scripts set before they read zookeeper-env.sh and java.env. It
// leaves out those that the environment already has.
func (i Installation) Variables() map[string]string {
	variables := map[string]string{}
	for name, value := range map[string]string{"ZOOBINDIR": i.Bin, "ZOOKEEPER_PREFIX": i.Bin + "/.."} {
		if i.Bin != "" && os.Getenv(name) == "" {
			variables[name] = value
		}
	}
	return variables
}

// SetVariables adds the Variables of the link's installation to this process's environment.
func SetVariables() {
	for name, value := range OfLink().Variables() {
		_ = os.Setenv(name, value) // the name is valid
	}
}
