package parallel

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// model is a tree whose nodes are numbered. Node 0 is the root.
type model struct {
	children [][]int
	bytes    []int
}

func (m *model) add(parent, bytes int) int {
	m.children, m.bytes = append(m.children, nil), append(m.bytes, bytes)
	node := len(m.bytes) - 1
	if node > 0 {
		m.children[parent] = append(m.children[parent], node)
	}
	return node
}

func (m *model) depthFirst(order []int, node int) []int {
	order = append(order, node)
	for _, child := range m.children[node] {
		order = m.depthFirst(order, child)
	}
	return order
}

func (m *model) byLevel() []int {
	order := []int{0}
	for i := 0; i < len(order); i++ {
		order = append(order, m.children[order[i]]...)
	}
	return order
}

// walk checks the order, and returns the most bytes that were read ahead. It also counts the stretches of visits, between
// which the walk has waited for reads.
func (m *model) walk(t *testing.T, depthFirst bool) (heldMax, waits int) {
	var mu sync.Mutex
	var order []int
	held, hasRead := 0, false
	require.NoError(t, Walk[int, int]{
		DepthFirst: depthFirst,
		Read: func(node int, budget *Budget) (int, []int, error) {
			if err := budget.Reserve(m.bytes[node]); err != nil {
				return 0, nil, err
			}
			mu.Lock()
			defer mu.Unlock()
			held += m.bytes[node]
			heldMax, hasRead = max(heldMax, held), true
			return node, m.children[node], nil
		},
		Visit: func(node, value int, err error) error {
			if hasRead {
				waits++
			}
			held -= m.bytes[node]
			order, hasRead = append(order, value), false
			return err
		},
	}.Run(0))
	if depthFirst {
		require.Equal(t, m.depthFirst(nil, 0), order)
	} else {
		require.Equal(t, m.byLevel(), order)
	}
	return heldMax, waits
}

func TestWalkKeepsOrderAndBudget(t *testing.T) {
	const valueBytes = 1 << 20
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		var m model
		reach, rarity := 1+random.IntN(2000), 1+random.IntN(20)
		for node := range 1 + random.IntN(2000) {
			bytes := random.IntN(100)
			if random.IntN(rarity) == 0 {
				bytes = valueBytes
			}
			m.add(max(0, node-1-random.IntN(reach)), bytes)
		}
		held, _ := m.walk(t, true)
		require.LessOrEqual(t, held, heldBytesMax+valueBytes, "seed %d", seed)
		held, _ = m.walk(t, false)
		require.LessOrEqual(t, held, heldBytesMax+valueBytes, "seed %d", seed)
	}
}

// TestWalkIsNotStalledByLaterNodes: large values that were read ahead leave room for the many small nodes before them.
func TestWalkIsNotStalledByLaterNodes(t *testing.T) {
	var m model
	m.add(0, 0)
	small := m.add(0, 0)
	for range 100 {
		m.add(0, 1<<20)
	}
	for range 5000 {
		m.add(m.add(small, 10), 10)
	}
	_, waits := m.walk(t, true)
	require.Less(t, waits, 2*len(m.bytes)/ReadsMax)
}

func TestWalkEndsAtTheFirstError(t *testing.T) {
	failure := errors.New("failure")
	var visited []int
	err := Walk[int, int]{
		Read: func(node int, _ *Budget) (int, []int, error) {
			if node >= 2 {
				return 0, nil, failure
			}
			return 0, nil, nil
		},
		Visit: func(node, _ int, err error) error {
			visited = append(visited, node)
			return err
		},
	}.Run(0, 1, 2, 3)
	require.ErrorIs(t, err, failure)
	require.Equal(t, []int{0, 1, 2}, visited)
}

func TestWalkCountsAllRequestsOfARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		release := make(chan struct{})
		go func() {
			synctest.Wait()
			assert.EqualValues(t, ReadsMax/2, started.Load())
			close(release)
		}()
		require.NoError(t, Walk[int, int]{
			Requests: 2,
			Read: func(int, *Budget) (int, []int, error) {
				started.Add(1)
				<-release
				return 0, nil, nil
			},
			Visit: func(_, _ int, err error) error { return err },
		}.Run(make([]int, ReadsMax)...))
	})
}
