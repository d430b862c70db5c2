package applications

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// hbaseSite has the settings of all processes. They keep their data in a directory, whose files have everything that was
// written even if a server is killed.
const hbaseSite = `
hbase.zookeeper.quorum=%s
hbase.rootdir=file://%s
fs.file.impl=org.apache.hadoop.fs.RawLocalFileSystem
hbase.unsafe.stream.capability.enforce=false
hbase.wal.provider=filesystem
hbase.cluster.distributed=true
zookeeper.session.timeout=15000
hbase.master.hostname=localhost
hbase.regionserver.hostname=localhost
hbase.master.port=%d
hbase.regionserver.port=${port}
hbase.master.info.port=-1
hbase.regionserver.info.port=-1
`

// hbase kills a region server before the check. The other one must recover its rows from the log.
type hbase struct {
	work
	victim *process.Process
}

func (h hbase) check(n int) (string, error) {
	h.victim.Kill()
	return h.work.check(n)
}

// startHBase starts a master and two region servers.
func startHBase(t *testing.T, jars, servers string) work {
	ports := processes.FreePorts(t, 3)
	jars = filepath.Dir(write(t, "hbase-site.xml", site(fmt.Sprintf(hbaseSite, servers, t.TempDir(), ports[0])))) + ":" + jars
	startJava(t, jars, "org.apache.hadoop.hbase.master.HMaster", "start")
	var regions *process.Process
	for _, port := range ports[1:] {
		regions = startJava(t, jars, fmt.Sprintf("-Dport=%d", port), "org.apache.hadoop.hbase.regionserver.HRegionServer", "start")
	}
	return hbase{startWork(t, jars, "HBaseWork"), regions}
}
