package node

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestServerStatsAreReset(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	session := c.dial(client.Options{})
	for range 50 {
		_, _, err := session.Get(t.Context(), "/")
		require.NoError(t, err)
	}
	received := func() (n int) {
		for line := range strings.Lines(c.nodes[0].word("srvr")) {
			_, _ = fmt.Sscanf(line, "Received: %d", &n)
		}
		return n
	}
	before := received()
	c.nodes[0].word("srst")
	if after := received(); before < 50 || after >= 50 {
		t.Errorf("got %d packets received before srst and %d after it", before, after)
	}
}

// TestNewClusterNamesMissingServers: until all voters of a new cluster have connected, only this tells an
// operator why the others do not serve clients.
func TestNewClusterNamesMissingServers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) {
		for id := range zxid.ServerID(2) {
			o.Members = append(o.Members, engine.Member{ID: id + 2, Voter: true, ElectionAddress: "127.0.0.1:1", LeaderAddress: "127.0.0.1:1"})
		}
	})
	processes.Eventually(t, "self says whom the server waits for", func() bool {
		return strings.Contains(c.nodes[0].word("self"), "waiting for servers 2, 3")
	})
}

// TestOnlyMemberIsStandalone, as in ZooKeeper unless standaloneEnabled is false.
func TestOnlyMemberIsStandalone(t *testing.T) {
	t.Parallel()
	for standalone, want := range map[bool]string{true: "Mode: standalone\n", false: "Mode: leader\n"} {
		c := newCluster(t, 1, func(o *Options) { o.Standalone = standalone })
		c.awaitServing()
		if answer := c.nodes[0].word("srvr"); !strings.Contains(answer, want) {
			t.Errorf("got %s, want %s", answer, want)
		}
	}
}

// TestCertificatesThatExpire are reported in srvr, which 'zabkeeper status' shows, and in the metrics.
func TestCertificatesThatExpire(t *testing.T) {
	t.Parallel()
	expiry := time.Now().Add(time.Hour)
	c := newCluster(t, 1, func(o *Options) {
		o.HTTPAddress = fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
		o.Certificates = func() []certificates.Expiry {
			return []certificates.Expiry{{File: "a.pem", At: expiry, Due: true}, {File: "b.pem", At: expiry.Add(time.Hour)}}
		}
	})
	c.awaitServing()
	if answer := c.nodes[0].word("srvr"); strings.Count(answer, "Warning: ") != 1 || !strings.Contains(answer, "Warning: the certificate a.pem expires on ") {
		t.Errorf("got %s", answer)
	}
	resp, err := http.Get("http://" + c.opts[0].HTTPAddress + "/metrics") //nolint:noctx // on loopback
	require.NoError(t, err)
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	for _, want := range []string{`certificate_renewal_due{file="a.pem"} 1`, `certificate_renewal_due{file="b.pem"} 0`, `certificate_not_after_seconds{file="a.pem"} `} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

// TestOperatorGetsAnEmptyAnswer, and no refusal, for a word that has nothing to say yet.
func TestOperatorGetsAnEmptyAnswer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) { o.Operators = loopback })
	c.awaitServing()
	if answer, err := client.Operate(t.Context(), c.addresses()[0], "hash"); answer != "\n" || err != nil {
		t.Errorf("got %q, %v", answer, err)
	}
}
