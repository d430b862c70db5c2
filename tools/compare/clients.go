package main

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// clients is a set of sessions in this process, for the loads that 'zabkeeper bench' does not have.
type clients struct {
	ensemble *ensemble
	sessions []*client.Client // client i is connected to server i modulo the number of servers
}

const (
	clientsPerServer = 2
	// benchNode is the znode that the clients write to, and the parent of their lock's znodes.
	benchNode = "/compare"
	// clientsTimeout limits a round, and is the session timeout.
	clientsTimeout = 40 * time.Second
)

// newValue returns 100 bytes that hardly compress.
func newValue() []byte { return randomValue(100) }

func randomValue(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // it never fails
	return b
}

// withClients connects to every server, calls the given function, and ends the sessions.
func withClients(ctx context.Context, servers *ensemble, do func(*clients) error) error {
	dialling, cancel := context.WithTimeout(ctx, clientsTimeout)
	defer cancel()
	c := &clients{ensemble: servers}
	defer func() {
		closing, cancel := context.WithTimeout(ctx, clientsTimeout)
		defer cancel()
		for _, session := range c.sessions {
			_ = session.Close(closing) // the servers are about to end
		}
	}()
	for _, s := range slices.Repeat(servers.servers, clientsPerServer) {
		session, err := client.Dial(dialling, client.Options{Servers: []string{s.Client}, SessionTimeout: clientsTimeout})
		if err != nil {
			return err
		}
		c.sessions = append(c.sessions, session)
	}
	if err := createBenchNode(dialling, c.sessions[0]); err != nil {
		return err
	}
	return do(c)
}

// createBenchNode creates benchNode, unless it exists.
func createBenchNode(ctx context.Context, c *client.Client) error {
	_, err := c.Create(ctx, benchNode, nil, client.CreateOptions{})
	if errors.Is(err, client.ErrNodeExists) {
		return nil
	}
	return err
}

var roles = []string{"leader", "follower"}

// timeWrites measures the median time of a write at the leader and at a follower, and stores both in the argument
// 'result'. It makes one write at a time. The arguments 'kind' and 'ms' only serve to build the IDs of the rows.
func (c *clients) timeWrites(ctx context.Context, result values, kind string, ms int, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d+clientsTimeout)
	defer cancel()
	for _, role := range roles {
		s, err := c.ensemble.serverWithRole(role)
		if err != nil {
			return err
		}
		took, err := medianTime(d/2, func() error {
			_, err := c.sessions[s.ID-1].Set(ctx, benchNode, newValue(), -1)
			return err
		})
		if err != nil {
			return err
		}
		result[rowOf(kind+"-"+role, ms)] = took
	}
	return nil
}

// medianTime repeats a request for d, at least once, and returns its median time in milliseconds.
func medianTime(d time.Duration, request func() error) (float64, error) {
	var took []float64
	for end := time.Now().Add(d); len(took) == 0 || time.Now().Before(end); {
		begin := time.Now()
		if err := request(); err != nil {
			return 0, err
		}
		took = append(took, millis(time.Since(begin)))
	}
	return median(took), nil
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// handOvers returns how often per second a lock passes to the next client, if every client releases it immediately and
// requests it again.
func (c *clients) handOvers(ctx context.Context, d time.Duration) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, d+clientsTimeout)
	defer cancel()
	var mu sync.Mutex
	var acquired []time.Time
	var wg sync.WaitGroup
	errs, end := make([]error, len(c.sessions)), time.Now().Add(d)
	for i, session := range c.sessions {
		wg.Go(func() {
			for errs[i] == nil && time.Now().Before(end) {
				errs[i] = withLock(ctx, session, func() {
					mu.Lock()
					defer mu.Unlock()
					acquired = append(acquired, time.Now())
				})
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return 0, err
	}
	n := len(acquired) - 1
	if n < 1 {
		return 0, errors.New("the lock never changed hands")
	}
	return float64(n) / acquired[n].Sub(acquired[0]).Seconds(), nil
}

// withLock acquires a lock, calls the given function, and releases the lock. It follows the recipe in ZooKeeper's
// manual, as Curator and kazoo do. It avoids recipes.Lock, which would send different requests to zabkeeper than to
// ZooKeeper.
func withLock(ctx context.Context, session *client.Client, holding func()) error {
	lockNode, err := session.Create(ctx, benchNode+"/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	if err != nil {
		return err
	}
	for {
		queue, err := session.Children(ctx, benchNode)
		if err != nil {
			return err
		}
		slices.Sort(queue)
		ahead, _ := slices.BinarySearch(queue, lockNode[len(benchNode)+1:])
		if ahead == 0 {
			holding()
			return session.Delete(ctx, lockNode, -1)
		}
		_, _, deleted, err := session.GetW(ctx, benchNode+"/"+queue[ahead-1])
		if errors.Is(err, client.ErrNoNode) {
			continue
		}
		if err != nil {
			return err
		}
		select {
		case <-deleted:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
