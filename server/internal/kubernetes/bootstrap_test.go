package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// podOfOneReplica returns the settings of a pod whose chart was installed with one replica. api answers for Kubernetes.
func podOfOneReplica(t *testing.T, pod string, api http.HandlerFunc) (*StatefulSet, *config.Config, *config.Table) {
	t.Helper()
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	s := &StatefulSet{scaleURL: server.URL, tokenFile: filepath.Join(t.TempDir(), "token"), log: zerolog.Nop()}
	table, err := config.ParseTable("nodes.txt", []byte("1 zk-0.zk-servers 3888 2888 2181\n"))
	err = errors.Join(err, os.WriteFile(s.tokenFile, nil, 0o600))
	require.NoError(t, err)
	c := config.Defaults()
	c.ID, c.Data, c.StatefulSet = max(1, AddRowForNewPod(table, "zk", []string{pod})), t.TempDir(), "zk"
	return s, c, table
}

func scaleOf(wanted, running int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"spec":{"replicas":%d},"status":{"replicas":%d}}`, wanted, running)
	}
}

func TestOnlyEmptyPodsWaitForKubernetes(t *testing.T) {
	for name, api := range map[string]http.HandlerFunc{"no answer": http.NotFound, "paused": scaleOf(0, 1)} {
		s, c, table := podOfOneReplica(t, "zk-0", api)
		ctx, cancel := context.WithCancel(t.Context())
		var log strings.Builder
		s.log = zerolog.New(&log).Hook(zerolog.HookFunc(func(*zerolog.Event, zerolog.Level, string) { cancel() }))
		dir, err := datadir.Open(vfs.OS{}, c.Data, datadir.Options{ServerID: 1}) // it has started before, but found no cluster
		require.NoError(t, err)
		if _, err := s.TableWithAllPodsIfNew(ctx, c, table); !errors.Is(err, context.Canceled) || !strings.Contains(log.String(), "waiting until Kubernetes") {
			t.Errorf("%s: an empty pod: %v; its log: %s", name, err, &log)
		}
		require.NoError(t, errors.Join(dir.BindCluster([16]byte{1}), dir.Close()))
		if got, err := s.TableWithAllPodsIfNew(ctx, c, table); got != table || err != nil {
			t.Errorf("%s: a pod with data: %v", name, err)
		}
		cancel()
	}
}

func TestEmptyPodNoticesFewerPods(t *testing.T) {
	t.Parallel()
	s, c, _ := podOfOneReplica(t, "zk-0", scaleOf(1, 1))
	s.bootstrapPods = 3
	select {
	case <-s.WatchScalingBeforeBootstrap(t.Context().Done(), c.Data):
	case <-time.After(time.Minute):
		t.Error("it still waits for three pods")
	}
}
