package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// infixLease ends with infixLock, so a semaphore's lease is also an entry in the queue of a lock at the same path. The
// locks of kazoo and of all versions of this package therefore wait for the lease
// (design note "Locks and semaphores share one queue").
const infixLease = "-lease" + infixLock

// isLease reports whether a member of a lock's queue is a lease.
func (m member) isLease() bool { return strings.Contains(m.name, infixLease) }

// isPlainID reports whether a name is only an ID, as the names of kazoo's leases are.
func isPlainID(name string) bool {
	return len(name) == idLength && strings.Trim(name, "0123456789abcdef") == ""
}

// plainLeases returns the leases among the children of path that are not entries of the lock's queue. kazoo creates such leases, whose
// names are only an ID. The members of a double barrier have such names too, so the result is empty unless the data of path is a number
// of leases.
func plainLeases(ctx context.Context, c *client.Client, path string, names []string) ([]member, error) {
	if !slices.ContainsFunc(names, isPlainID) {
		return nil, nil
	}
	data, _, err := read(ctx, c, path)
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	if _, isSemaphore := parseLeaseCount(data); !isSemaphore {
		return nil, nil
	}
	return ephemeralIDs(ctx, c, path, names)
}

// ephemeralIDs returns the ephemeral children whose names are only an ID. It skips persistent children, because the
// path of another recipe may have such a name too.
func ephemeralIDs(ctx context.Context, c *client.Client, path string, names []string) ([]member, error) {
	var leases []member
	for _, name := range names {
		if isPlainID(name) {
			leases = append(leases, member{name: name, id: name})
		}
	}
	return keepEphemeral(ctx, c, path, leases)
}

// parseLeaseCount parses the data of a semaphore's path, which is the number of leases.
func parseLeaseCount(data []byte) (n int, ok bool) {
	n, err := strconv.Atoi(strings.TrimSpace(string(data)))
	return n, err == nil
}

// participants returns the holders of plain leases, and then the queue at path.
func participants(ctx context.Context, c *client.Client, path string, names []string) ([]member, error) {
	plain, err := plainLeases(ctx, c, path, names)
	if err != nil {
		return nil, err
	}
	queue, err := wholeQueue(ctx, c, path, names)
	return append(plain, queue...), err
}

// countLeases returns how many participants at the front of the queue hold a lease, and whether a lock's participant
// follows them.
func countLeases(all []member) (leases int, locked bool) {
	i := slices.IndexFunc(all, func(m member) bool { return !m.isLease() && !isPlainID(m.name) })
	if i < 0 {
		return len(all), false
	}
	return i, true
}

func namesOf(members []member) []string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = m.name
	}
	return names
}

// The children of the path of Curator's semaphores, and the infix of the leases.
const (
	curatorLeases     = "leases"
	curatorLocks      = "locks"
	infixCuratorLease = "lease-"
)

// refuseCuratorSemaphore returns an error if path, whose children have these names, is that of a
// semaphore of Curator. Its participants would not wait for a lock.
func refuseCuratorSemaphore(ctx context.Context, c *client.Client, path string, names []string) error {
	if !slices.Contains(names, curatorLeases) {
		return nil
	}
	if slices.Contains(names, curatorLocks) {
		return curatorSemaphoreError(path)
	}
	// The folder "locks" is a container, which the servers remove while the leases are held.
	leases, err := children(ctx, c, zpath.Child(path, curatorLeases))
	if len(queueOf(leases, infixCuratorLease)) > 0 {
		return curatorSemaphoreError(path)
	}
	if errors.Is(err, client.ErrNoAuth) { // another user's znode, which only has that name
		return nil
	}
	return err
}

func curatorSemaphoreError(path string) error {
	return fmt.Errorf("%s is a semaphore of Curator, which counts its leases differently; use another path", path)
}
