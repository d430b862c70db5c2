package recipes

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// Participants returns the paths of the znodes that hold the lock, election or semaphore at dir, and
// of those that wait for it, in queue order. For the queue of a semaphore, it returns the participants
// of that semaphore. It leaves out the children of a second folder that the client may not list. It returns an
// error for a semaphore of Curator that has leases.
//
// The result is for people to look at. It is not read at one moment, and guarantees nothing.
func Participants(ctx context.Context, c *client.Client, dir string) (holders, waiters []string, err error) {
	names, err := children(ctx, c, dir)
	if err != nil {
		return nil, nil, err
	}
	if err := refuseCuratorLeases(dir, names); err != nil {
		return nil, nil, err
	}
	if path.Base(dir) == curatorLocks {
		leases, err := visibleChildren(ctx, c, path.Join(path.Dir(dir), curatorLeases))
		if err != nil || len(queueOf(leases, infixCuratorLease)) > 0 { // the queue of Curator's semaphore
			return nil, pathsOf(dir, contendersOf(names, allInfixes...)), err
		}
	}

	var queued []string
	if semaphore, isQueue := strings.CutSuffix(dir, queueSuffix); isQueue {
		dir, queued = semaphore, names
		names, err = visibleChildren(ctx, c, dir)
	} else {
		queued, err = visibleChildren(ctx, c, dir+queueSuffix)
	}
	if err != nil {
		return nil, nil, err
	}
	all, err := participants(ctx, c, dir, names)
	if err != nil {
		return nil, nil, err
	}
	// The head of a semaphore's queue creates its lease before it leaves the queue.
	hasLease := map[string]bool{}
	for _, lease := range queueOf(names, infixLease) {
		hasLease[lease.id] = true
	}
	queue := slices.DeleteFunc(contendersOf(queued, allInfixes...), func(m member) bool { return hasLease[m.id] })
	if len(all) == 0 && slices.Contains(names, curatorLeases) {
		folder := path.Join(dir, curatorLeases)
		leases, err := visibleChildren(ctx, c, folder)
		if err != nil {
			return nil, nil, err
		}
		if err := refuseCuratorLeases(folder, leases); err != nil {
			return nil, nil, err
		}
	}
	holding := countHolders(all)
	return pathsOf(dir, all[:holding]), append(pathsOf(dir, all[holding:]), pathsOf(dir+queueSuffix, queue)...), nil
}

// refuseCuratorLeases returns an error if these children of a folder are leases of Curator's semaphore. Its holders cannot
// be told from the waiter at the head, which has a lease too.
func refuseCuratorLeases(folder string, names []string) error {
	if !hasCuratorLeases(folder, names) {
		return nil
	}
	return fmt.Errorf("%s is a semaphore of Curator that is in use; the children of %s are its holders, and perhaps its first waiter",
		path.Dir(folder), folder)
}

// IsCuratorLease reports whether a znode's path is that of a lease of Curator's semaphore, which Participants refuses.
func IsCuratorLease(znode string) bool {
	return hasCuratorLeases(path.Dir(znode), []string{path.Base(znode)})
}

func hasCuratorLeases(folder string, names []string) bool {
	return path.Base(folder) == curatorLeases && len(queueOf(names, infixCuratorLease)) > 0
}

// HasKnownName reports whether a znode's name is one that a known library gives its participants. Participants also
// returns other ephemeral, sequential znodes, but those alone do not show that their parent is a lock.
func HasKnownName(name string) bool {
	queue := queueOf([]string{name}, allInfixes...)
	if len(queue) == 0 {
		return isPlainID(name)
	}
	// An infix that begins with a letter may be the end of another word, as in "block-".
	id := queue[0].id
	return name[len(id)] == '_' || isPlainID(id) || strings.TrimRightFunc(id, unicode.IsLetter) == id
}

// visibleChildren lists a folder whose path was derived from another one, and so may be invalid.
func visibleChildren(ctx context.Context, c *client.Client, dir string) ([]string, error) {
	names, err := children(ctx, c, dir)
	if errors.Is(err, client.ErrNoAuth) || errors.Is(err, client.ErrBadArguments) {
		return nil, nil
	}
	return names, err
}

// countHolders returns how many participants at the front of a queue wait for no other.
func countHolders(all []member) int {
	if leases, _ := countLeases(all); leases > 0 {
		return leases
	}
	writer := slices.IndexFunc(all, func(m member) bool { return len(queueOf([]string{m.name}, readerInfixes...)) == 0 })
	if writer < 0 {
		return len(all)
	}
	return max(writer, 1)
}

func pathsOf(dir string, members []member) (paths []string) {
	for _, m := range members {
		paths = append(paths, zpath.Child(dir, m.name))
	}
	return paths
}
