package server

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestBindingIsWrittenAsByZooKeeper(t *testing.T) {
	for _, test := range []struct{ configured, bound, want string }{
		{":2181", "[::]:2181", "0.0.0.0/0.0.0.0:2181"},
		{"0.0.0.0:2181", "[::]:2181", "/0.0.0.0:2181"},
		{"10.0.0.1:2182", "10.0.0.1:2182", "/10.0.0.1:2182"},
		{"zk1:2181", "10.0.0.1:2181", "zk1/10.0.0.1:2181"},
	} {
		var log strings.Builder
		logBinding(zerolog.New(&log), test.configured, test.bound)
		require.Contains(t, log.String(), `"binding to port `+test.want+`"`)
	}
}
