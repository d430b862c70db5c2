package footprint

import (
	"crypto/rand"
	"errors"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// load is a tree whose values are rewritten. They do not compress.
type load struct {
	name       string
	znodes     int
	valueBytes int
	rounds     int // how often a server goes away and returns
	steps      int // in each round; after each one, a backup and an emptied server fetch the tree
	writes     int // in each step
	inFlight   int
}

func (l load) value() []byte {
	value := make([]byte, l.valueBytes)
	rand.Read(value)
	return value
}

func (l load) fill(t *testing.T, s *processes.Server, afterBatch func()) {
	l.write(t, s, l.znodes, afterBatch, func(c *client.Client, path string) error {
		_, err := c.Create(t.Context(), path, l.value(), client.CreateOptions{})
		return err
	})
}

func (l load) rewrite(t *testing.T, s *processes.Server, afterBatch func()) {
	l.write(t, s, l.writes, afterBatch, func(c *client.Client, path string) error {
		_, err := c.Set(t.Context(), path, l.value(), -1)
		return err
	})
}

func (l load) write(t *testing.T, s *processes.Server, count int, afterBatch func(), one func(*client.Client, string) error) {
	c := processes.Connect(t, client.Options{Servers: []string{s.Client}})
	defer c.Close(t.Context())
	for done := 0; done < count; done += l.inFlight {
		errs := make([]error, l.inFlight)
		var batch sync.WaitGroup
		for i := range errs {
			batch.Go(func() { errs[i] = one(c, "/n"+strconv.Itoa((done+i)%l.znodes)) })
		}
		batch.Wait()
		require.NoError(t, errors.Join(errs...))
		afterBatch()
	}
}
