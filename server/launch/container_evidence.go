package launch

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

func containerFileAccess() config.ContainerFiles {
	files := config.ContainerFiles{Read: textfile.Read, Mounted: isMountPoint, Holds: server.DetectDataKinds}
	if zkscripts.InOwnImage() {
		files.Root = os.DirFS("/")
	}
	return files
}

// isMountPoint reports whether a directory is a mount point.
func isMountPoint(dir string) bool {
	if isMountRoot(dir) {
		return true
	}
	mounts, _ := textfile.Read("/proc/self/mountinfo") // without this file, no volume is detected
	return bytes.Contains(mounts, []byte(" "+dir+" "))
}

// hostVariables are variables of ZooKeeper's scripts, which also exist outside of containers.
var hostVariables = []string{"ZOO_LOG_DIR", "ZOO_LOG_FILE", "ZOO_LOG4J_PROP", "ZOO_NOEXEC", "ZOO_DATADIR_AUTOCREATE_DISABLE"}

// containerEnvVars returns the variables that look like those of ZooKeeper's images. They are only a hint.
func containerEnvVars() (names []string) {
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "ZOO_") && !slices.Contains(hostVariables, name) || name == "ZOOKEEPER_CLIENT_PORT" {
			names = append(names, name)
		}
	}
	return names
}

func looksLikeContainer() bool { return os.Getpid() == 1 || len(containerEnvVars()) > 0 }

// ScriptActsAsEntrypoint decides whether zkServer.sh, called without a file or directory, acts as a container image's entry
// point, which takes its settings from environment variables. An existing zoo.cfg normally takes precedence over the
// variables. It does not if an earlier version ran the server from the variables, so that the server's data is in the
// image's directories.
func ScriptActsAsEntrypoint(command string, stderr io.Writer) (bool, error) {
	found, err := (&envLoader{invocation: &invocation{installation: zkscripts.OfLink()}}).findStartup()
	zoocfg := found.zoocfg
	switch {
	case zkscripts.InOwnImage() && !ospath.Exists(filepath.Join(zkscripts.BesideLink(), "zoo.cfg")):
		return true, nil
	case !looksLikeContainer():
		return false, nil
	}
	guessed, envErr := config.FromEnvironment(os.Environ(), isMountPoint("/bitnami") || isMountPoint("/bitnami/zookeeper"), textfile.Read)
	if envErr != nil {
		return err == nil && !ospath.Exists(zoocfg), nil
	}
	hasData, _, _ := server.DetectDataKinds(guessed.Data)
	ranThere := hasData && (ospath.Exists(filepath.Join(guessed.Data, guessed.File)) || ospath.Exists(guessed.Own))
	if err == nil && !ospath.Exists(zoocfg) {
		// If there are more of the images' variables than warnings about them, at least one variable has an effect.
		return ranThere || os.Getpid() == 1 || len(containerEnvVars()) > len(guessed.Warnings), nil
	}
	if !ranThere || command == "stop" || command == "version" {
		return false, nil
	}
	if hasZabkeeperData(zoocfg) {
		return false, nil
	}
	conflict := fmt.Errorf("an earlier version has ignored %s because of the environment (%s), and has kept its data in %s; "+
		"to use that file, set its dataDir to this directory, or move the data aside", zoocfg, strings.Join(containerEnvVars(), ", "), guessed.Data)
	if command == "start" || command == "restart" {
		return false, wrapAsMisconfigured(conflict)
	}
	_, _ = fmt.Fprintln(stderr, "warning:", conflict)
	return true, nil
}
