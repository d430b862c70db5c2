package node

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
)

// fetch returns the status and the text at a path of a node's HTTP address.
func fetch(t *testing.T, n *Node, path string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.HTTPAddr().String()+path, nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(b)
}

// TestClientCertificatesOverHTTP: the port for both kinds of connections passes certificates on, too.
func TestClientCertificatesOverHTTP(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	address := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	listeners, err := ListenHTTP(resolver.DualStack, address, HTTPS{Address: address, Wrap: certs.Listener})
	require.NoError(t, err)
	go ServeHTTP(listeners[0], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := "no certificate"
		if r.TLS != nil {
			name = r.TLS.PeerCertificates[0].Subject.CommonName
		}
		_, _ = io.WriteString(w, name)
	}), zerolog.Nop(), t.Context().Done())
	for url, want := range map[string]string{"https://" + address: "all", "http://" + address: "no certificate"} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		resp, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: certs.Client("127.0.0.1")}}).Do(req)
		require.NoError(t, err)
		got, err := io.ReadAll(resp.Body)
		if _ = resp.Body.Close(); err != nil || string(got) != want {
			t.Errorf("%s: the server saw %q, %v, want %q", url, got, err, want)
		}
	}
}

// TestZooKeepersMetrics: a leader and its followers have all of ZooKeeper's metrics with the same types, except those for
// which docs/reference/metrics.md names another one.
func TestZooKeepersMetrics(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) { o.HTTPAddress, o.Settings = "127.0.0.1:0", tree.SettingEnforceQuota })
	c.awaitServing()
	client := c.connect(c.addresses()[0])
	for _, node := range []string{"/a", "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_limits"} {
		_, err := client.Create(node, []byte("count=5,bytes=-1,countHardLimit=1"), 0, zk.WorldACL(zk.PermAll))
		require.NoError(t, err)
	}
	if _, err := client.Create("/a/b", nil, 0, zk.WorldACL(zk.PermAll)); err == nil {
		t.Error("the quota is not enforced")
	}
	_, _, err := client.Get("/a")
	require.NoError(t, err)
	var metrics strings.Builder
	for _, n := range c.nodes {
		_, text := fetch(t, n, "/metrics")
		metrics.WriteString(text)
	}
	for _, series := range []string{"op_count_create_session_total 1", "op_count_create_total 4", "op_count_get_data_total 1", "op_count_multi_total 0"} {
		require.Contains(t, metrics.String(), "\n"+series+"\n")
	}
	docs, err := os.ReadFile("../docs/reference/metrics.md")
	require.NoError(t, err)
	_, missing, _ := strings.Cut(string(docs), "## ZooKeeper's metrics that are missing")
	missing, _, _ = strings.Cut(missing, "\n## ")
	var patterns []string
	for line := range strings.Lines(missing) {
		if cells := strings.Split(line, "|"); len(cells) > 2 {
			patterns = append(patterns, strings.Split(cells[1], "`")...)
		}
	}
	_, withoutQuantiles, _ := strings.Cut(missing, "have no quantiles")
	names, err := os.ReadFile("testdata/zookeeper_metrics.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(names)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		name, kind, quantiles := fields[0], fields[1], fields[2:]
		matches := func(p string) bool {
			ok, _ := path.Match(p, strings.TrimSuffix(name, "_total"))
			return ok && p != "jvm_*" // that stands for those that the list leaves out
		}
		documented := slices.ContainsFunc(patterns, matches)
		exists := strings.Contains(metrics.String(), "\n# TYPE "+name+" "+kind+"\n")
		if exists == documented {
			t.Errorf("%s %s: it exists: %v, docs/reference/metrics.md says that it is missing: %v", name, kind, exists, documented)
		}
		if !exists || slices.ContainsFunc(strings.Split(withoutQuantiles, "`"), matches) {
			continue
		}
		for _, q := range quantiles {
			if !regexp.MustCompile(`\n` + name + `\{.*quantile="` + q + `"`).MatchString(metrics.String()) {
				t.Errorf("%s lacks the quantile %s", name, q)
			}
		}
	}
}

// TestHTTPConnectionsAreLimited: idle clients do not block others, and silent ones cannot use up the server's descriptors.
func TestHTTPConnectionsAreLimited(t *testing.T) {
	t.Parallel()
	listeners, err := ListenHTTP(resolver.DualStack, "127.0.0.1:0", HTTPS{})
	require.NoError(t, err)
	go ServeHTTP(listeners[0], http.NotFoundHandler(), zerolog.Nop(), t.Context().Done())
	address := listeners[0].Addr().String()
	ask := func() error {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address, nil)
		if err != nil {
			return err
		}
		resp, err := new(http.Transport).RoundTrip(req)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	for i := range 2 * httpConnectionsMax {
		if err := ask(); err != nil {
			t.Fatalf("client %d is refused, although the others are idle: %v", i+1, err)
		}
	}
	var silent []net.Conn
	for range 2 * httpConnectionsMax {
		c, err := net.Dial("tcp", address)
		require.NoError(t, err)
		silent = append(silent, c)
	}
	if _, err := silent[len(silent)-1].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the last of %d silent clients: %v", len(silent), err)
	}
	for _, c := range silent {
		_ = c.Close()
	}
	for ask() != nil { // until the server has noticed
	}
}

// TestMetricsAndHealth: a leader and a follower report ZooKeeper's metrics, and a server without a quorum is
// alive but not ready.
func TestMetricsAndHealth(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) { o.HTTPAddress = "127.0.0.1:0" })
	c.awaitServing()
	leaders := 0
	for _, n := range c.nodes {
		status, text := fetch(t, n, "/metrics")
		for _, want := range []string{"\nznode_count ", "\n# TYPE packets_received gauge\n", "\nfsynctime_sum ", "\nfsynctime_count ", "\ngo_goroutines "} {
			if status != http.StatusOK || !strings.Contains(text, want) {
				t.Errorf("status %d, no %q in the metrics", status, want)
			}
		}
		leaders += strings.Count(text, "\nis_leader 1\n")
		require.Contains(t, text, "\nzabkeeper_build_info{version=\"test\"} 1\n")
		for _, path := range []string{"/livez", "/readyz"} {
			if status, text := fetch(t, n, path); status != http.StatusOK {
				t.Errorf("%s of a serving server: %d %s", path, status, text)
			}
		}
	}
	if leaders != 1 {
		t.Errorf("%d servers report that they are leader", leaders)
	}
	survivor := c.nodes[0]
	c.stop(1)
	c.stop(2)
	for status := http.StatusOK; status == http.StatusOK; status, _ = fetch(t, survivor, "/readyz") {
	}
	if status, text := fetch(t, survivor, "/healthz?verbose"); status != http.StatusServiceUnavailable || !strings.Contains(text, "[+]loop ok\n[-]serving failed: ") {
		t.Errorf("healthz of a server without a quorum: %d %s", status, text)
	}
	if status, text := fetch(t, survivor, "/livez"); status != http.StatusOK {
		t.Errorf("a server without a quorum is not alive: %s", text)
	}
}
