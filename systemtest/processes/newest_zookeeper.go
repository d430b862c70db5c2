package processes

import (
	_ "embed"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// The version is in a file of its own, because zookeeper_jars.sh reads it too.
//
//go:embed newest_zookeeper.txt
var newestZooKeeperFile string

// NewestZooKeeper is the version that the tests and tools compare zabkeeper with.
var NewestZooKeeper = strings.TrimSpace(newestZooKeeperFile)

// classPaths has what ZooKeeperFromMaven has found, because Maven takes seconds.
var classPaths = struct {
	sync.Mutex
	byVersion map[string]string
}{byVersion: map[string]string{}}

// ZooKeeperFromMaven returns the class path of a version of ZooKeeper, to a test in a folder of systemtest.
func ZooKeeperFromMaven(t testing.TB, version string) (classPath string) {
	t.Helper()
	NeedProgram(t, "mvn")
	classPaths.Lock()
	defer classPaths.Unlock()
	if classPaths.byVersion[version] == "" {
		classPaths.byVersion[version] = Prepared(t, filepath.Join("..", "compatibility", "zookeeper_jars.sh"), version)
	}
	return classPaths.byVersion[version]
}
