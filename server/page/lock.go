package page

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// queueMax is the largest number of children among which the page looks for the holders of a lock.
const queueMax = 10_000

// describedMax limits the holders that a lock describes. It can have any number of readers.
const describedMax = 10

// lock sums up a lock, an election or a semaphore.
type lock struct {
	Holders []child `json:"holders"` // the first ones, at most describedMax
	Holding int     `json:"holding"`
	Waiting int     `json:"waiting"`
	Others  int     `json:"others"` // the children that do not belong to a participant
}

// looksLikeParticipant reports whether a child has the name of a known library's participant, and may be ephemeral. The
// name matters, because the members of a service are ephemeral and sequential too.
func looksLikeParticipant(c child) bool {
	return (c.Stat == nil || c.Stat.Owner != "") && recipes.HasKnownName(c.Name)
}

// convertToLockQueue replaces a listing by a page of the lock at dir: one row for each participant in the order of the queue,
// and then the other children. It leaves the listing as it is if dir turns out to be no lock.
func (list *listing) convertToLockQueue(ctx context.Context, c *client.Client, dir, prefix string, skip int) error {
	holders, waiters, err := recipes.Participants(ctx, c, dir)
	znodes := slices.Concat(holders, waiters)
	if err != nil || !slices.ContainsFunc(znodes, func(znode string) bool { return recipes.HasKnownName(path.Base(znode)) }) {
		return err
	}
	queue, others, err := rowsOfLock(ctx, c, dir, znodes)
	if err != nil {
		return err
	}
	queue, readLocks := takeHoldersReadLocks(queue, len(holders))
	others = append(readLocks, others...)
	list.Lock = &lock{Holding: len(holders), Waiting: len(queue) - len(holders), Others: len(others)}
	list.Lock.Holders = append([]child{}, queue[:min(len(holders), describedMax)]...)
	rows := append(queue, others...)
	if prefix != "" { // the filter also applies to the names that the page shows
		if err := readParticipantNames(ctx, c, rows); err != nil {
			return err
		}
		rows = slices.DeleteFunc(rows, func(row child) bool {
			return !strings.HasPrefix(row.Name, prefix) && !strings.HasPrefix(row.Participant, prefix)
		})
	}
	rows = rows[max(min(skip, len(rows)), 0):]
	list.Children, list.More = rows[:min(len(rows), pageLength)], len(rows) > pageLength
	return errors.Join(readParticipantNames(ctx, c, list.Children), readParticipantNames(ctx, c, list.Lock.Holders))
}

// takeHoldersReadLocks takes the read locks of the writer's own session out of a queue. Curator grants them at once to the thread
// that holds the write lock, wherever they stand.
func takeHoldersReadLocks(all []child, holding int) (queue, readLocks []child) {
	if holding != 1 || all[0].Stat == nil || !strings.Contains(all[0].Name, "__WRIT__") {
		return all, nil
	}
	for _, row := range all {
		if row.Stat != nil && row.Stat.Owner == all[0].Stat.Owner && strings.Contains(row.Name, "__READ__") {
			row.Place, row.OfHolder = 0, true
			readLocks = append(readLocks, row)
		} else {
			row.Place = len(queue) + 1
			queue = append(queue, row)
		}
	}
	return queue, readLocks
}

// noteOnCuratorSemaphore explains a semaphore of Curator that is in use, if dir is that semaphore or one of its two folders.
func noteOnCuratorSemaphore(ctx context.Context, c *client.Client, dir string, children []child) (string, error) {
	leases := path.Join(dir, "leases")
	if name := path.Base(dir); name == "leases" || name == "locks" {
		leases = path.Join(path.Dir(dir), "leases")
	} else if !slices.ContainsFunc(children, func(c child) bool { return c.Name == "leases" }) {
		return "", nil
	}
	list, err := listPage(ctx, c, leases, "", "")
	if isNoNodeOrNoAuth(err) {
		return "", nil
	}
	if err != nil || !slices.ContainsFunc(list.Children, func(c child) bool { return recipes.IsCuratorLease(path.Join(leases, c.Name)) }) {
		return "", err
	}
	return fmt.Sprintf("%s is a semaphore of Curator. The children of %s are its holders, and perhaps its first waiter. Those of %s wait.",
		path.Dir(leases), leases, path.Join(path.Dir(leases), "locks")), nil
}

// rowsOfLock returns the rows of a lock's participants, which may be in several folders, and of the other children of
// dir. It leaves out the further znodes with which a participant also excludes the clients of other libraries.
func rowsOfLock(ctx context.Context, c *client.Client, dir string, znodes []string) (queue, others []child, _ error) {
	places, folders := map[string]int{}, map[string]bool{dir: true}
	for i, znode := range znodes {
		queue = append(queue, child{Name: path.Base(znode), Path: znode, Place: i + 1})
		places[znode], folders[path.Dir(znode)] = i, true
	}
	for folder := range folders {
		for page, err := range c.Pages(ctx, folder, client.PageOptions{Stats: true}) {
			if err != nil && !isNoNodeOrNoAuth(err) {
				return nil, nil, err
			}
			for _, listed := range page.Children {
				entry := childOf(listed)
				if i, takesPart := places[path.Join(folder, entry.Name)]; takesPart {
					queue[i].Stat = entry.Stat
				} else if folder == dir && !looksLikeParticipant(entry) {
					others = append(others, entry)
				}
			}
		}
	}
	return queue, others, nil
}

// participantBytesMax is the longest data of a contender that the page treats as a participant's name.
const participantBytesMax = 100

// readParticipantNames reads the names that the participants among some rows have stored.
func readParticipantNames(ctx context.Context, c *client.Client, rows []child) error {
	for batch := range slices.Chunk(rows, pageLength) {
		var reads client.Reads
		var contenders []*child
		for i := range batch {
			if entry := &batch[i]; entry.Place > 0 && entry.Participant == "" && entry.Stat != nil && entry.Stat.Length <= participantBytesMax {
				reads.Get(entry.Path)
				contenders = append(contenders, entry)
			}
		}
		if len(contenders) == 0 {
			continue
		}
		results, err := c.MultiRead(ctx, &reads)
		if err != nil {
			return err
		}
		for i, result := range results { // a failed read has no data
			if utf8.Valid(result.Data) {
				contenders[i].Participant = string(result.Data)
			}
		}
	}
	return nil
}
