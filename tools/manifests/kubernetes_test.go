package manifests

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/zabkeeper/zabkeeper/systemtest/containers"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	// podsMax is how many servers there can be.
	podsMax = 3
	// spareAddress is for a pod that moves.
	spareAddress = podsMax
	// serviceLag is how long the service keeps sending new connections to a pod that has been told to end.
	serviceLag = 2 * time.Second
)

// fakeKubernetes acts as the parts of Kubernetes that the chart needs: the StatefulSet's controller, the kubelet, host names, the
// service, and the API for the number of replicas. Only the test's goroutine may call its methods, except dialService.
type fakeKubernetes struct {
	release
	t         *testing.T
	namespace string

	dir            string
	namespaces     *network.Namespaces
	pods           [podsMax]atomic.Pointer[pod] // nil before the first one
	addressIndexes [podsMax]int                 // the index of the address that each pod gets; a new one costs the 5 s for which Go caches the hosts file
	podsCreated    int                          // how many pods were created; numbers their directories

	api      *httptest.Server
	apiCA    []byte
	replicas atomic.Int32
	failures atomic.Int32 // how many more requests the API answers with 429
}

type pod struct {
	*containers.Container
	template    corev1.PodTemplateSpec
	address     string
	cachesNames bool // it does not learn new addresses

	ready      atomic.Bool
	terminated atomic.Pointer[time.Time]
}

// terminate tells the pod to end, once.
func (p *pod) terminate() {
	if p.terminated.CompareAndSwap(nil, new(time.Now())) {
		p.Signal(syscall.SIGTERM)
	}
}

// inService reports whether the service sends new connections to the pod.
func (p *pod) inService() bool {
	terminated := p.terminated.Load()
	return p.ready.Load() && (terminated == nil || time.Since(*terminated) < serviceLag)
}

// dialService connects to any pod of the service. The address of a pod that is gone refuses nobody.
func (k *fakeKubernetes) dialService(ctx context.Context, _, _ string) (net.Conn, error) {
	for _, i := range rand.Perm(podsMax) {
		p := k.pod(i)
		if p == nil || !p.inService() {
			continue
		}
		if p.Ended() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(p.address, "2181"))
	}
	return nil, syscall.ECONNREFUSED
}

func newFakeKubernetes(t *testing.T, namespace string) *fakeKubernetes {
	t.Helper()
	k := &fakeKubernetes{t: t, namespace: namespace, dir: t.TempDir(),
		namespaces: network.NewNamespaces(t, spareAddress+1, false), addressIndexes: [podsMax]int{0, 1, 2}}
	k.startAPI()
	return k
}

func (k *fakeKubernetes) readFile(name string) string {
	k.t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(k.t, err)
	return string(text)
}

// startAPI starts the part of Kubernetes' API that the service account may use.
func (k *fakeKubernetes) startAPI() {
	k.t.Helper()
	dir, host := filepath.Join(k.dir, "api"), k.namespaces.ClientHost()
	processes.Must(k.t, processes.Binary, "cert", "--dir", dir, "--host", host)
	k.apiCA = []byte(k.readFile(filepath.Join(dir, "ca.pem")))
	own, err := tls.LoadX509KeyPair(filepath.Join(dir, "server-1.pem"), filepath.Join(dir, "server-1.pem"))
	require.NoError(k.t, err)
	k.api = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/apis/apps/v1/namespaces/"+k.namespace+"/statefulsets/zabkeeper/scale",
			r.Header.Get("Authorization") != "Bearer of-the-pods":
			http.Error(w, "forbidden", http.StatusForbidden)
		case k.failures.Load() > 0:
			k.failures.Add(-1)
			http.Error(w, "try again", http.StatusTooManyRequests)
		default:
			_, _ = fmt.Fprintf(w, `{"kind": "Scale", "apiVersion": "autoscaling/v1", "spec": {"replicas": %d}}`, k.replicas.Load())
		}
	}))
	_ = k.api.Listener.Close()
	k.api.Listener, err = net.Listen("tcp", host+":0")
	require.NoError(k.t, err)
	k.api.TLS = &tls.Config{Certificates: []tls.Certificate{own}}
	k.api.StartTLS()
	k.t.Cleanup(k.api.Close)
}

// upgrade changes the objects as 'helm upgrade' does, and then the number of pods.
func (k *fakeKubernetes) upgrade(values ...string) {
	k.t.Helper()
	k.release = read(k.t, renderIn(k.t, k.namespace, values...))
	k.refresh()
	k.scale(int(*k.set.Spec.Replicas))
}

// scale does what 'kubectl scale' causes, and waits until every pod is a voter.
func (k *fakeKubernetes) scale(replicas int) {
	k.t.Helper()
	was := int(k.replicas.Swap(int32(replicas)))
	for i := was; i < replicas; i++ {
		k.create(i)
	}
	for i := replicas; i < was; i++ {
		k.pod(i).terminate()
	}
	for i := replicas; i < was; i++ {
		k.delete(i)
	}
	for i := range replicas {
		k.awaitReady(i)
	}
	processes.Eventually(k.t, fmt.Sprintf("%d voters", replicas), func() bool {
		out, _ := k.exec(0, "node", "list")
		return strings.Count(out, " voter ") == replicas && strings.Count(out, "\n") == replicas+1 && !strings.Contains(out, "down")
	})
}

func (k *fakeKubernetes) grace() time.Duration {
	return time.Duration(*k.set.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second
}

func (k *fakeKubernetes) pod(i int) *pod { return k.pods[i].Load() }

func (k *fakeKubernetes) hostOf(i int) string {
	return fmt.Sprintf("zabkeeper-%d.zabkeeper-servers.%s.svc.cluster.local", i, k.namespace)
}

// exec is 'kubectl exec zabkeeper-N -- zabkeeper'.
func (k *fakeKubernetes) exec(i int, args ...string) (string, error) {
	out, err := k.pod(i).Command(append([]string{"/usr/bin/zabkeeper"}, args...)...).CombinedOutput()
	return string(out), err
}

func (k *fakeKubernetes) claimOf(i int) string { return filepath.Join(k.dir, fmt.Sprint("claim-", i)) }

// create starts a server's pod. It gets the volume that it had before.
func (k *fakeKubernetes) create(i int) {
	k.t.Helper()
	p := k.newPod(fmt.Sprint("zabkeeper-", i), k.set.Spec.Template, k.addressIndexes[i])
	const account = "var/run/secrets/kubernetes.io/serviceaccount/"
	p.Write(account+"ca.crt", k.apiCA, 0o644)
	p.Write(account+"namespace", []byte(k.namespace), 0o644)
	p.Write(account+"token", []byte("of-the-pods"), 0o644)
	if _, err := os.Stat(k.claimOf(i)); err == nil {
		require.NoError(k.t, errors.Join(os.Remove(filepath.Join(p.Root, "data")), os.Rename(k.claimOf(i), filepath.Join(p.Root, "data"))))
	}
	p.Start(p.commandLine()...)
	k.pods[i].Store(p)
	k.refresh()
}

// delete ends a server's pod, and keeps its volume.
func (k *fakeKubernetes) delete(i int) {
	k.t.Helper()
	p := k.pod(i)
	p.terminate()
	processes.Within(k.t, k.grace(), "the pod ends", p.Ended)
	if p.inService() {
		k.t.Errorf("pod %d is gone while the service still sends clients to it, who would wait there until their sessions had expired", i)
	}
	if log := p.LogTail(); strings.Contains(log, "the pod's time is up") {
		k.t.Errorf("pod %d has waited in vain:\n%s", i, log)
	}
	require.NoError(k.t, os.Rename(filepath.Join(p.Root, "data"), k.claimOf(i)))
}

// newPod prepares a pod with empty volumes.
func (k *fakeKubernetes) newPod(name string, template corev1.PodTemplateSpec, addressIndex int) *pod {
	k.t.Helper()
	k.podsCreated++
	p := &pod{template: template, address: k.namespaces.Specs()[addressIndex].Host}
	security := template.Spec.SecurityContext
	p.Container = containers.New(k.t, filepath.Join(k.dir, fmt.Sprint("pod-", k.podsCreated)), name, "")
	p.Enter, p.User = k.namespaces.Enter(addressIndex+1), fmt.Sprintf("%d:%d", *security.RunAsUser, *security.RunAsGroup)
	host, port, _ := net.SplitHostPort(k.api.Listener.Addr().String())
	p.Environment = []string{"KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}
	for _, m := range template.Spec.Containers[0].VolumeMounts {
		dir := filepath.Join(p.Root, m.MountPath)
		require.NoError(k.t, errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o770), os.Chown(dir, 0, int(*security.FSGroup))))
	}
	k.projectFiles(p)
	return p
}

func (p *pod) commandLine() []string {
	main := p.template.Spec.Containers[0]
	return slices.Concat(main.Command, main.Args)
}

// refresh gives all pods the current ConfigMap and addresses.
func (k *fakeKubernetes) refresh() {
	k.t.Helper()
	for i := range podsMax {
		if p := k.pod(i); p != nil && !p.Ended() {
			k.projectFiles(p)
		}
	}
}

// projectFiles writes a pod's mounted files and its hosts file, as the kubelet does.
func (k *fakeKubernetes) projectFiles(p *pod) {
	k.t.Helper()
	replace := func(name, text string) {
		if old, _ := os.ReadFile(filepath.Join(p.Root, name)); string(old) != text {
			p.Write("next", []byte(text), 0o644)
			require.NoError(k.t, os.Rename(filepath.Join(p.Root, "next"), filepath.Join(p.Root, name)))
		}
	}
	for name, text := range k.settings.Data {
		replace("etc/zabkeeper/"+name, text)
	}
	hosts := "127.0.0.1 localhost\n"
	for i, addressIndex := range k.addressIndexes {
		hosts += fmt.Sprintf("%s %s zabkeeper-%d\n", k.namespaces.Specs()[addressIndex].Host, k.hostOf(i), i)
	}
	if !p.cachesNames {
		replace("etc/hosts", hosts)
	}
}

func (k *fakeKubernetes) awaitReady(i int) {
	k.t.Helper()
	p := k.pod(i)
	main := p.template.Spec.Containers[0]
	for _, probe := range []*corev1.Probe{main.LivenessProbe, main.ReadinessProbe} {
		url := fmt.Sprintf("http://%s:7000%s", p.address, probe.HTTPGet.Path)
		require.NoError(k.t, p.Await(k.t.Context(), time.Minute, func() bool {
			resp, err := prober.Get(url)
			if err == nil {
				_ = resp.Body.Close()
			}
			return err == nil && resp.StatusCode == http.StatusOK
		}))
	}
	p.ready.Store(true)
}

// prober keeps no connections, because an address passes from one pod to the next.
var prober = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
