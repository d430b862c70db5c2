package page

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// queueMax is the largest number of children among which the page looks for the holders of a lock.
const queueMax = 10_000

// describedMax limits the participants that are described one by one. A lock can have any number
// of readers.
const describedMax = 10

// lock describes the holders and the queue of a lock, an election or a semaphore.
type lock struct {
	Holders []child `json:"holders"` // the first ones, at most describedMax
	// Waiters are the first ones of those that wait in another folder, as a semaphore's do.
	Waiters []child `json:"waiters"`
	Holding int     `json:"holding"`
	Waiting int     `json:"waiting"`
}

// describeLock finds the holders of the lock at dir, and sets the position of each listed child in the lock's queue. It
// returns nil if none of the listed children is a participant of a known library, because the members of a service are
// ephemeral and sequential too.
func describeLock(ctx context.Context, c *client.Client, dir string, listed []child) (*lock, error) {
	if !slices.ContainsFunc(listed, func(entry child) bool { return mayParticipate(entry) && recipes.HasKnownName(entry.Name) }) {
		return nil, nil
	}
	holders, waiters, err := recipes.Participants(ctx, c, dir)
	if err != nil {
		return nil, err
	}
	places := map[string]int{}
	for i, znode := range slices.Concat(holders, waiters) {
		places[znode] = i + 1
	}
	for i := range listed {
		if mayParticipate(listed[i]) {
			listed[i].Place = places[path.Join(dir, listed[i].Name)]
		}
	}
	if !slices.ContainsFunc(listed, func(entry child) bool { return entry.Place > 0 }) {
		return nil, nil
	}
	l := &lock{Holding: len(holders), Waiting: len(waiters)}
	if l.Holders, err = describeFirst(ctx, c, holders, places); err != nil {
		return nil, err
	}
	elsewhere := slices.DeleteFunc(waiters, func(znode string) bool { return path.Dir(znode) == dir })
	if l.Waiters, err = describeFirst(ctx, c, elsewhere, places); err != nil {
		return nil, err
	}
	return l, nameParticipants(ctx, c, dir, listed, l.Holders, l.Waiters)
}

// mayParticipate reports whether a child may be ephemeral. A persistent one has at most a participant's name.
func mayParticipate(c child) bool { return c.Stat == nil || c.Stat.Owner != "" }

func describeFirst(ctx context.Context, c *client.Client, znodes []string, places map[string]int) ([]child, error) {
	first := []child{}
	for _, znode := range znodes[:min(len(znodes), describedMax)] {
		entry := child{Name: path.Base(znode), Path: znode, Place: places[znode]}
		s, found, err := c.Exists(ctx, znode)
		if err != nil && !errors.Is(err, client.ErrNoAuth) {
			return nil, err
		}
		if found {
			entry.Stat = new(describe(&s))
		}
		first = append(first, entry)
	}
	return first, nil
}

// participantBytesMax is the longest data of a contender that the page treats as a participant's name.
const participantBytesMax = 100

// nameParticipants reads the names of the contenders in the lists, with one request.
func nameParticipants(ctx context.Context, c *client.Client, dir string, lists ...[]child) error {
	var reads client.Reads
	var contenders []*child
	for _, list := range lists {
		for i := range list {
			if entry := &list[i]; entry.Place > 0 && entry.Stat != nil && entry.Stat.Length <= participantBytesMax {
				reads.Get(cmp.Or(entry.Path, path.Join(dir, entry.Name)))
				contenders = append(contenders, entry)
			}
		}
	}
	if len(contenders) == 0 {
		return nil
	}
	results, err := c.MultiRead(ctx, &reads)
	for i, result := range results { // a failed read has no data
		if utf8.Valid(result.Data) {
			contenders[i].Participant = string(result.Data)
		}
	}
	return err
}
