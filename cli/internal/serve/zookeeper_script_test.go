package serve

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

func TestStatusAsksAsAClientIfTheServersCertificateIsRefused(t *testing.T) {
	address := embedded.Start(t)
	refused := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}
	}
	for want, asClient := range map[string]client.Dialer{"Mode: ": new(net.Dialer).DialContext, "running; ": refused} {
		var out strings.Builder
		env := new(cluster.Environment)
		env.Stdout = &out
		require.NoError(t, probe(t.Context(), launch.HealthTarget{Address: address, Dialer: refused, ClientDialer: asClient}, env))
		assert.Contains(t, out.String(), want)
	}
}
