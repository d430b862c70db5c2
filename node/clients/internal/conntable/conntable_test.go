package conntable

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

type host struct{ worker.Host }

func (host) Now() time.Duration { return time.Second }
func (host) Random(b []byte)    { clear(b) }

func TestOrderAndLimitsSurviveManyRemovals(t *testing.T) {
	d := New[*int](host{}, new(serving.Machine), 0, 200)
	var ids []uint64
	var conns []*int
	for i := range 200 {
		conns = append(conns, &i)
		require.Nil(t, d.Add(&i, "a", func(id uint64) { ids = append(ids, id) }))
	}
	require.Equal(t, 200, d.Add(new(int), "b", nil).Connections)
	d.SwapSessionConn(7, conns[0])
	d.Remove(ids[0], 7, true)
	for _, id := range ids[1:190] {
		d.Remove(id, 0, true)
	}
	require.Equal(t, conns[190:], d.All())
	require.Same(t, conns[195], d.Find(ids[195]))
	require.Nil(t, d.Find(ids[0]))
	require.Nil(t, d.SwapSessionConn(7, nil))
	require.Equal(t, []uint64{7}, d.TakeUnreportedSessions())
}
