package runtimes

import (
	"flag"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	updates  = flag.Int("updates", 2, "how many rolling updates the clients must survive")
	restores = flag.Int("restores", 1, "how often a full tree is restored")
)

// TestKubernetesUpdates: twelve clients of the service with a timeout of 10 s keep their sessions and their writes.
func TestKubernetesUpdates(t *testing.T) {
	r := newRelease(t, "updates")
	classPath := processes.Compile(t, processes.NeedJavaClients(t), "testdata/CuratorWriters.java")
	r.install("replicas=3")
	service := r.serviceAddress()
	checkKazoo := r.startClients(processes.NeedPython(t, "kazoo"), "testdata/kazoo_writers.py", service, "8")
	checkCurator := r.startClients("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
		"-cp", classPath, "CuratorWriters", service, "4")
	for i := range *updates {
		r.step(fmt.Sprint("update ", i+1))
		r.upgrade(fmt.Sprint("--set podAnnotations.update=number-", i))
	}
	r.step("five replicas")
	r.run(fromManual(t, "kubernetes.md", "--set replicas=5"))
	r.settle()
	r.step("three again")
	r.upgrade("--set replicas=3")
	checkKazoo()
	checkCurator()
}

// startClients starts a program of testdata, and waits until it writes. check ends it, reports its verdict, and returns its figures.
func (r *release) startClients(command ...string) (check func() string) {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), command[0], command[1:]...)
	var errorOutput strings.Builder
	cmd.Stderr = &errorOutput
	in, out := processes.Pipes(r.t, cmd)
	if _, err := fmt.Fscanln(out, new(string)); err != nil {
		r.t.Fatalf("%s has not started: %v\n%s", command[0], cmd.Wait(), &errorOutput)
	}
	return func() string {
		require.NoError(r.t, in.Close())
		report, err := io.ReadAll(out)
		require.NoError(r.t, err)
		r.step(string(report))
		assert.NoError(r.t, cmd.Wait(), &errorOutput)
		return string(report)
	}
}

// TestKubernetesUpgrade begins with the chart and the program of the last release. It then ends a pod while another one is down.
func TestKubernetesUpgrade(t *testing.T) {
	r := newRelease(t, "upgrade")
	r.run("helm install zabkeeper " + inProject(t, "bin/runtimes/release/"+chart) + " --set backup.enabled=true,backup.claim=backups," + smallRequests)
	r.settle()
	writer := r.startWriter()
	const image = "kubectl get pod zabkeeper-0 -o jsonpath={.spec.containers[0].image}"
	before := r.run(image)
	r.step("the upgrade from " + before)
	r.run("helm upgrade zabkeeper " + chart + " --reuse-values")
	for pod := 2; pod >= 0; pod-- {
		r.backUp()
		r.await(fmt.Sprintf("kubectl get pod zabkeeper-%d -o jsonpath={.spec.containers[0].image} | grep -vxF %s", pod, before))
	}
	r.settle()
	const token = "kubectl get secret zabkeeper-backup-token -o jsonpath={.data.token}"
	made := r.run(token)
	require.NotEmpty(t, made)
	r.upgrade("--set backup.keep=24")
	require.Equal(t, made, r.run(token), "an upgrade keeps the token")
	require.NotEqual(t, before, r.run(image))
	r.run("kubectl get cronjob zabkeeper-restore")

	r.step("a pod ends while another one is down")
	r.run("kubectl create quota two --hard pods=2")
	r.await("kubectl get quota two -o jsonpath={.status.used.pods} | grep .")
	r.run("kubectl delete pod zabkeeper-0; kubectl delete pod zabkeeper-2 --wait=false")
	r.await("kubectl logs zabkeeper-2 | grep 'no quorum would remain'")
	writer.Await(2)
	r.run("kubectl delete quota two; kubectl annotate statefulset zabkeeper retry=now") // or the controller would pause first
	r.settle()

	r.step("a backup without a login")
	r.backUp()
	r.step("a backup without the token")
	r.run(`kubectl create job --from cronjob/zabkeeper-backup stranger --dry-run=client -o yaml | sed s/ZABKEEPER_TOKEN/UNUSED/ | kubectl create -f -`)
	r.await("kubectl logs job/stranger | grep backup_users")
	r.run("kubectl delete job stranger")

	r.step("a pod that no node table lists")
	r.run("kubectl scale statefulset zabkeeper --replicas 4")
	r.settle()
	r.check(writer)
}

// TestKubernetesRestore restores a tree at 98% of its limit in servers that have 512 MiB and are as full.
func TestKubernetesRestore(t *testing.T) {
	r := newRelease(t, "restore")
	r.write("restore.yaml", r.prepareRestore())
	r.install("resources.limits.memory=512Mi,backup.enabled=true,backup.claim=backups,backup.schedule=@yearly -f restore.yaml")
	r.run("zabkeeper bench -w fill -n 44000 --value 4096 " + r.serviceAddress())
	share := r.treeShare()
	r.step(fmt.Sprintf("the tree has %.1f%% of its limit", share))
	require.InDelta(t, 98.5, share, 1.5)
	r.backUp()
	for range *restores {
		_, err := r.connect().Create(t.Context(), "/later", nil, client.CreateOptions{})
		require.NoError(t, err, "the restore before has removed this znode")
		r.restore()
		require.InDelta(t, share, r.treeShare(), 0.5)
		r.checkNoRestarts()
	}
	_, _, err := r.connect().Get(t.Context(), "/later")
	require.ErrorIs(t, err, client.ErrNoNode)
}

// treeShare returns the size of the tree in percent of its limit.
func (r *release) treeShare() float64 {
	r.t.Helper()
	metrics := r.run("kubectl get --raw /api/v1/namespaces/" + r.namespace + "/pods/zabkeeper-0:7000/proxy/metrics")
	value := func(name string) float64 {
		_, rest, _ := strings.Cut(metrics, name+`{key="tree"} `)
		text, _, _ := strings.Cut(rest, "\n")
		number, err := strconv.ParseFloat(text, 64)
		require.NoError(r.t, err, name)
		return number
	}
	return 100 * value("state_bytes") / value("state_bytes_max")
}
