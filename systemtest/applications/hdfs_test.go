package applications

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// hdfsSite has the settings of all processes. Two name nodes share their edits in a directory; ${node} is the name of each
// one. The failover controller next to it makes it active or standby.
const hdfsSite = `
fs.defaultFS=hdfs://cluster
ha.zookeeper.quorum=%s
dfs.nameservices=cluster
dfs.ha.namenodes.cluster=nn1,nn2
dfs.ha.namenode.id=${node}
dfs.ha.automatic-failover.enabled=true
dfs.ha.fencing.methods=shell(true)
dfs.client.failover.proxy.provider.cluster=org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider
dfs.namenode.rpc-address.cluster.nn1=127.0.0.1:%d
dfs.namenode.rpc-address.cluster.nn2=127.0.0.1:%d
dfs.namenode.http-address.cluster.nn1=127.0.0.1:%d
dfs.namenode.http-address.cluster.nn2=127.0.0.1:%d
dfs.ha.zkfc.port.cluster.nn1=%d
dfs.ha.zkfc.port.cluster.nn2=%d
dfs.datanode.address=127.0.0.1:%d
dfs.datanode.http.address=127.0.0.1:%d
dfs.datanode.ipc.address=127.0.0.1:%d
hadoop.tmp.dir=%s
dfs.namenode.name.dir=file://${hadoop.tmp.dir}/${node}
dfs.namenode.shared.edits.dir=file://${hadoop.tmp.dir}/edits
dfs.replication=1
`

const (
	nameNode   = "org.apache.hadoop.hdfs.server.namenode.NameNode"
	dataNode   = "org.apache.hadoop.hdfs.server.datanode.DataNode"
	controller = "org.apache.hadoop.hdfs.tools.DFSZKFailoverController"
)

// startHDFS starts two name nodes with automatic failover, and a data node.
func startHDFS(t *testing.T, jars, servers string) work {
	data := t.TempDir()
	values := []any{servers}
	for _, port := range processes.FreePorts(t, 9) {
		values = append(values, port)
	}
	config := filepath.Dir(write(t, "hdfs-site.xml", site(fmt.Sprintf(hdfsSite, append(values, data)...))))
	for _, pages := range []string{"hdfs", "datanode"} { // the jars lack the web pages, but the servers need the directories
		require.NoError(t, os.MkdirAll(filepath.Join(config, "webapps", pages), 0o755))
	}
	jars = config + ":" + jars
	runJava(t, jars, "-Dnode=nn1", nameNode, "-format", "-nonInteractive")
	require.NoError(t, os.CopyFS(filepath.Join(data, "nn2"), os.DirFS(filepath.Join(data, "nn1"))))
	runJava(t, jars, "-Dnode=nn1", controller, "-formatZK", "-nonInteractive")
	for _, node := range []string{"nn1", "nn2"} {
		startJava(t, jars, "-Dnode="+node, nameNode)
		startJava(t, jars, "-Dnode="+node, controller)
	}
	startJava(t, jars, "-Dnode=", dataNode)
	return startWork(t, jars, "HDFSWork")
}

// site returns settings in the format of Hadoop.
func site(settings string) string {
	var b strings.Builder
	for line := range strings.Lines(settings) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			b.WriteString("<property><name>" + name + "</name><value>" + value + "</value></property>\n")
		}
	}
	return "<configuration>\n" + b.String() + "</configuration>"
}
