package cluster

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/wire"
)

// No test connects to these addresses.
const (
	here       = "127.0.0.1:2181"
	elsewhere  = "192.0.2.1:2181"
	elsewhere2 = "192.0.2.2:2181"
)

func TestFindLocal(t *testing.T) {
	for name, test := range map[string]struct {
		args             []string
		server, variable string
		lock             string
		want, refusal    string
		chosen           bool
	}{
		"an argument":             {args: []string{elsewhere}, variable: here, want: elsewhere},
		"a flag":                  {server: elsewhere + "/app", want: elsewhere},
		"a list":                  {args: []string{elsewhere + "," + here}, want: here, chosen: true},
		"several arguments":       {args: []string{elsewhere + "/app", here}, want: here, chosen: true},
		"a variable":              {variable: elsewhere + "," + here + "," + here, want: here, chosen: true},
		"a wildcard":              {variable: elsewhere + ",0.0.0.0:2181", want: "0.0.0.0:2181", chosen: true},
		"a lock":                  {lock: elsewhere + "," + here + "/locks", want: here, chosen: true},
		"a job with two clusters": {variable: here, lock: elsewhere, want: here},
		"a variable of another":   {variable: elsewhere, want: elsewhere},
		"a lock of another":       {lock: elsewhere, refusal: "no server of " + elsewhere},
		"two on this machine":     {server: here + ",127.0.0.1:2182", refusal: "zabkeeper status --local 127.0.0.1:2182"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ZABKEEPER_SERVERS", test.variable)
			if test.lock != "" {
				enterJob(t, test.lock)
			}
			c, chosen, err := (&Flags{server: test.server}).FindLocal(t.Context(), test.args)
			if test.refusal != "" {
				require.ErrorContains(t, err, test.refusal)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, []string{test.want}, c.Servers)
			assert.Equal(t, test.chosen, chosen)
		})
	}
}

// answering returns a cluster whose servers answer the word self from memory. All other addresses are down.
func answering(servers map[string]wire.ServerStatus) *Cluster {
	return &Cluster{Dialer: func(_ context.Context, _, address string) (net.Conn, error) {
		status, isUp := servers[address]
		if !isUp {
			return nil, syscall.ECONNREFUSED
		}
		clientEnd, serverEnd := net.Pipe()
		go func() {
			defer serverEnd.Close()
			_ = json.NewEncoder(serverEnd).Encode(status)
		}()
		return unfailingWriter{clientEnd}, nil
	}}
}

// unfailingWriter discards the question.
type unfailingWriter struct{ net.Conn }

func (unfailingWriter) Write(p []byte) (int, error) { return len(p), nil }

func member(number uint32, cluster string, serving bool) wire.ServerStatus {
	return wire.ServerStatus{Number: number, Cluster: cluster, Member: true, Serving: serving, Mode: "follower", Members: []string{
		"server.1=192.0.2.1:7201:7101:participant;192.0.2.1:2181",
		"server.3=192.0.2.3:7201:7101:participant;127.0.0.1:2181",
	}}
}

func TestOperatorsPreferThisMachine(t *testing.T) {
	for name, test := range map[string]struct {
		named          []string
		login          bool
		local          wire.ServerStatus
		want, standbys []string
	}{
		"listed":          {[]string{elsewhere, here}, false, member(3, "a", true), []string{here}, nil},
		"with a login":    {[]string{elsewhere, here}, true, member(3, "a", true), []string{here}, []string{elsewhere}},
		"a member":        {[]string{elsewhere}, false, member(3, "a", true), []string{here}, []string{elsewhere}},
		"another cluster": {[]string{elsewhere}, true, member(3, "b", true), []string{elsewhere}, nil},
		"no identity":     {[]string{elsewhere}, true, member(3, "", true), []string{elsewhere}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := answering(map[string]wire.ServerStatus{elsewhere: member(1, "a", true), here: test.local})
			if test.login {
				c.scheme = "digest"
			}
			operator := AsOperator(t.Context(), c, test.named)
			assert.Equal(t, test.want, operator.Servers)
			assert.ElementsMatch(t, test.standbys, operator.standbys)
			assert.Equal(t, test.want[0], c.LocalFirst(t.Context(), test.named)[0])

			c.Servers = []string{elsewhere}
			installed := ownServer{address: here, table: &config.Table{}, tls: &certificates.Options{}}
			assert.Equal(t, test.local.Cluster == "a", c.includes(t.Context(), installed))
		})
	}
}

func TestStandbysTakeOver(t *testing.T) {
	serves, looks := member(1, "a", true), member(1, "a", false)
	for name, test := range map[string]struct {
		servers map[string]wire.ServerStatus
		want    []string
	}{
		"it serves":     {map[string]wire.ServerStatus{here: serves, elsewhere: serves}, []string{here}},
		"an election":   {map[string]wire.ServerStatus{here: looks, elsewhere: looks}, []string{here}},
		"it is cut off": {map[string]wire.ServerStatus{here: looks, elsewhere2: serves}, []string{elsewhere2}},
		"it is down":    {map[string]wire.ServerStatus{elsewhere: serves}, []string{here, elsewhere, elsewhere2}},
	} {
		t.Run(name, func(t *testing.T) {
			c := answering(test.servers)
			c.standbys = []string{elsewhere, elsewhere2}
			var dialed []string
			dial := c.withStandbys(func(_ context.Context, _, address string) (net.Conn, error) {
				dialed = append(dialed, address)
				return nil, syscall.ECONNREFUSED
			})
			for range 3 {
				_, _ = dial(t.Context(), "tcp", here)
			}
			assert.Equal(t, test.want, slices.Compact(dialed))
		})
	}
}
