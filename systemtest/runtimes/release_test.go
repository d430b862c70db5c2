package runtimes

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var clusterContext = flag.String("context", "", "kubectl's context of a disposable cluster that has the images, and whose addresses are reachable")

const (
	chart = "packaging/kubernetes/chart"
	// smallRequests lets the pods of several tests fit a small node.
	smallRequests = "resources.requests.cpu=10m,resources.requests.memory=64Mi"
	backupClaim   = `{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`
)

// release is the chart in a namespace of its own. Its reader's kubectl and helm know only that one.
type release struct {
	*reader
	namespace string
	began     time.Time
	keys      atomic.Pointer[certificates.Manager] // of the test's clients; nil until they use TLS
}

// newRelease creates the namespace, with a claim for backups.
func newRelease(t *testing.T, name string) *release {
	t.Helper()
	if *clusterContext == "" {
		t.Skip("needs a cluster; 'make kubernetes' runs this test")
	}
	t.Parallel()
	r := &release{reader: newReader(t), namespace: "zabkeeper-test-" + name, began: time.Now()}
	r.run("umask 077; kubectl config view --minify --flatten --context " + *clusterContext + " >kubeconfig")
	r.environment = append(r.environment, "KUBECONFIG="+filepath.Join(r.dir, "kubeconfig"), "HELM_NAMESPACE="+r.namespace)
	r.run("kubectl config set-context --current --namespace " + r.namespace + "; kubectl create namespace " + r.namespace)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := r.try("set +e; kubectl get pods -o wide; kubectl logs --prefix --tail 25 -l app.kubernetes.io/instance=zabkeeper")
			t.Log(out)
		}
		r.run("kubectl delete namespace --wait=false " + r.namespace)
	})
	r.run("kubectl label namespace " + r.namespace + " pod-security.kubernetes.io/enforce=restricted")
	r.run("kubectl create -f - <<<'" + backupClaim + "'")
	return r
}

func (r *release) step(name string) {
	r.t.Helper()
	r.t.Logf("%4.0f s: %s", time.Since(r.began).Seconds(), name)
}

// install runs the manual's command with further values.
func (r *release) install(values string) {
	r.t.Helper()
	r.run(fromManual(r.t, "kubernetes.md", "helm install") + " --set image.repository=zabkeeper," + smallRequests + "," + values)
	r.settle()
}

// upgrade changes values with these flags of Helm, and waits for the result.
func (r *release) upgrade(flags string) {
	r.t.Helper()
	r.run("helm upgrade zabkeeper " + chart + " --reuse-values " + flags)
	r.settle()
}

// upgradeWith is upgrade with values in YAML.
func (r *release) upgradeWith(values string) {
	r.t.Helper()
	r.write("values.yaml", values)
	r.upgrade("-f values.yaml")
}

// settle waits until all pods are up to date and ready, and are the voters, and until the service accepts connections.
func (r *release) settle() {
	r.t.Helper()
	r.run("kubectl rollout status statefulset/zabkeeper --timeout 7m")
	replicas := r.run("kubectl get statefulset zabkeeper -o jsonpath={.spec.replicas}")
	r.await("kubectl get pods -l app.kubernetes.io/name=zabkeeper -o name | wc -l | grep -x " + replicas)
	r.await("kubectl exec zabkeeper-0 -- zabkeeper node list | grep -c ' voter ' | grep -x " + replicas)
	// A service refuses connections until kube-proxy has learned of a ready pod.
	r.await("true </dev/tcp/" + strings.Replace(r.serviceAddress(), ":", "/", 1))
}

func (r *release) serviceAddress() string {
	r.t.Helper()
	return net.JoinHostPort(r.run("kubectl get service zabkeeper -o jsonpath={.spec.clusterIP}"), "2181")
}

// dial connects with TLS unless keys is nil, and then expects the name that the chart's notes give to clients.
func (r *release) dial(ctx context.Context, address string, keys *certificates.Manager) (net.Conn, error) {
	if keys == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	return (&tls.Dialer{Config: keys.Client("zabkeeper." + r.namespace)}).DialContext(ctx, "tcp", address)
}

// connect starts a session through the service. It is not renewed, so its writer fails if it expires.
func (r *release) connect() *client.Client {
	r.t.Helper()
	return processes.Connect(r.t, client.Options{Servers: []string{r.serviceAddress()}, SessionTimeout: 40 * time.Second,
		Dialer: func(ctx context.Context, _, address string) (net.Conn, error) {
			return r.dial(ctx, address, r.keys.Load())
		}})
}

func (r *release) startWriter() *writes.Writer {
	r.t.Helper()
	session := r.connect()
	_, err := session.Create(r.t.Context(), "/go", nil, client.CreateOptions{})
	require.NoError(r.t, err)
	return writes.Start(r.t, session, "/go/", 100*time.Millisecond)
}

// check stops a writer, which must have kept its session and its writes.
func (r *release) check(w *writes.Writer) {
	r.t.Helper()
	require.NoError(r.t, w.Err())
	w.Await(2)
	pause := w.Stop()
	w.Check(r.connect())
	r.step(fmt.Sprintf("%d writes are stored; the longest pause was %.1f s", len(w.Acknowledged()), pause.Seconds()))
}

// prepareRestore creates the super user as the manual does. It returns the manual's values.
func (r *release) prepareRestore() string {
	r.t.Helper()
	r.run(fromManual(r.t, "kubernetes-backups.md", "kubectl create secret"))
	return fromManual(r.t, "kubernetes-backups.md", "settingsSecret:")
}

func (r *release) backUp() {
	r.t.Helper()
	r.run(fromManual(r.t, "kubernetes-backups.md", "cronjob/zabkeeper-backup"))
	r.run("kubectl wait --for condition=Complete job/backup-now --timeout 5m")
	require.NotContains(r.t, r.run("kubectl logs job/backup-now"), "denied")
	r.run("kubectl delete job backup-now")
}

func (r *release) restore() {
	r.t.Helper()
	r.step("a restore")
	r.run(fromManual(r.t, "kubernetes-backups.md", "cronjob/zabkeeper-restore"))
	r.run("kubectl wait --for condition=Ready pods -l app.kubernetes.io/name=zabkeeper --timeout 2m")
}

// checkNoRestarts fails the test if the kernel or a probe has ended a server.
func (r *release) checkNoRestarts() {
	r.t.Helper()
	counts := r.run("kubectl get pods -l app.kubernetes.io/name=zabkeeper -o jsonpath='{..restartCount}'")
	require.Empty(r.t, strings.Trim(counts, "0 "), "restarts of the pods: %s", counts)
}
