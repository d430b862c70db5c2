package server

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/system/product"
)

// stopWhenServing is a server's log.
type stopWhenServing context.CancelFunc

func (stop stopWhenServing) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "serving clients") {
		stop()
	}
	return len(line), nil
}

func TestFormatFileNamesTheSourceVersion(t *testing.T) {
	shown := product.Version
	t.Cleanup(func() { product.Version = shown })
	product.Version = "0.0.0-next"
	data := t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, Serve(ctx, Flags{Data: data, ClientAddress: "127.0.0.1:0"}, Environment{Stdout: stopWhenServing(stop)}))
	version, _ := versionThatLastUsedDir(data)
	require.Equal(t, product.SourceVersion(), version)

	writeFiles(t, data, map[string]string{"format": "format 2\nwritten by zabkeeper 0.4.0\n"})
	_, _, isEarlier := lastUsedByOlderRelease(data)
	require.True(t, isEarlier)
}
