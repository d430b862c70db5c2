package launch

import (
	"bytes"
	"fmt"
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
// point, which takes its settings from environment variables. An existing zoo.cfg takes precedence over the variables.
func ScriptActsAsEntrypoint(command string) (bool, error) {
	found, err := (&envLoader{invocation: &invocation{installation: zkscripts.OfLink()}}).findStartup()
	switch {
	case zkscripts.InOwnImage() && !ospath.Exists(filepath.Join(zkscripts.BesideLink(), "zoo.cfg")):
		return true, nil
	case !looksLikeContainer():
		return false, nil
	case err == nil && !ospath.Exists(found.zoocfg):
		guessed, err := containerFromVariables()
		// If there are more of the images' variables than warnings about them, at least one variable has an effect.
		return err != nil || hasRun(guessed) || os.Getpid() == 1 || len(containerEnvVars()) > len(guessed.Warnings), nil
	case command == "stop" || command == "version":
		return false, nil
	}
	if err := checkNoDataInImageDirectory(found.zoocfg); err != nil {
		return false, wrapAsMisconfigured(err)
	}
	return false, nil
}

func containerFromVariables() (*config.Container, error) {
	return config.FromEnvironment(os.Environ(), isMountPoint("/bitnami") || isMountPoint("/bitnami/zookeeper"), textfile.Read)
}

// hasRun reports whether a server has run with a container's settings.
func hasRun(c *config.Container) bool {
	hasData, _, _ := server.DetectDataKinds(c.Data)
	return hasData && (ospath.Exists(filepath.Join(c.Data, c.File)) || ospath.Exists(c.Own))
}

// checkNoDataInImageDirectory refuses to start the server of a zoo.cfg empty, if an earlier version has obeyed an image's variables
// instead of that file.
func checkNoDataInImageDirectory(zoocfg string) error {
	guessed, err := containerFromVariables()
	if ranThere := err == nil && looksLikeContainer() && hasRun(guessed); !ranThere || hasZabkeeperData(zoocfg) {
		return nil
	}
	return fmt.Errorf("an earlier version has ignored %s because of the environment (%s), and has kept its data in %s; "+
		"set that file's dataDir to this directory", zoocfg, strings.Join(containerEnvVars(), ", "), guessed.Data)
}
