package kubernetes

import (
	"fmt"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

func TestEmptyPodFoundsWithAllPods(t *testing.T) {
	for _, test := range []struct {
		pod                       string
		wanted, running, founders int
		joins                     bool
	}{
		{"zk-0", 1, 1, 1, false},
		{"zk-0", 3, 1, 3, false},
		{"zk-1", 3, 3, 3, false}, // if all volumes are empty, it helps to found the cluster
		{"zk-0", 1, 3, 3, false}, // pods that are about to end may have the only data
		{"zk-4", 3, 3, 3, true},
	} {
		s, c, table := podOfOneReplica(t, test.pod, scaleOf(test.wanted, test.running))
		table, err := s.TableWithAllPodsIfNew(t.Context(), c, table)
		require.NoError(t, err)
		o := nodeoptions.FromConfig(c, table, zerolog.Nop())
		last := fmt.Sprintf("zk-%d.zk-servers:3888", test.founders-1)
		if len(o.Members) != test.founders || o.Members[len(o.Members)-1].ElectionAddress != last || (o.Joining.ID != 0) != test.joins {
			t.Errorf("%+v: the founders are %+v, and %+v joins", test, o.Members, o.Joining)
		}
	}
}
