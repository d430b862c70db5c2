package page

import (
	"cmp"
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
)

// queueMax is the largest number of children among which the page looks for the holders of a lock.
const queueMax = 10_000

// holdersMax limits the holders that are described one by one. A lock can have any number of readers.
const holdersMax = 10

// contenderName matches the znodes in the queue of a lock or an election of package recipes, kazoo, Curator and go-zookeeper. The
// parts are an ID, a marker for the kind of lock, and a sequence number.
var contenderName = regexp.MustCompile(`^(.*?)(-lease__lock__|__r?lock__|lock-|latch-|__WRIT__|__READ__)(\d{10}|a\d{19})$`)

// contender is a znode in the queue of a lock.
type contender struct {
	name   string
	id     string
	marker string
	number string // sorts like its value
}

// sharesWith reports whether two contenders can hold a lock together: as readers, or as leases of a semaphore.
func (c contender) sharesWith(other contender) bool {
	reads := func(marker string) bool { return marker == "__rlock__" || marker == "__READ__" }
	return reads(c.marker) && reads(other.marker) || c.marker == "-lease__lock__" && other.marker == c.marker
}

// lock describes the queue below a znode.
type lock struct {
	Holders []child `json:"holders"` // the first holders, at most holdersMax
	Holding int     `json:"holding"`
	Waiting int     `json:"waiting"`
}

// describeLock finds the holders of the lock at dir, and sets the position of each listed child in the lock's queue. It
// returns nil if none of the listed children is a contender.
func describeLock(ctx context.Context, c *client.Client, dir string, listed []child) (*lock, error) {
	if !slices.ContainsFunc(listed, isContender) {
		return nil, nil
	}
	names, err := c.Children(ctx, dir)
	if err != nil {
		return nil, err
	}
	queue := queueOf(names)
	l := &lock{Holding: countHolders(queue), Holders: []child{}}
	l.Waiting = len(queue) - l.Holding
	positions := map[string]int{}
	for i, entry := range queue {
		positions[entry.name] = i + 1
	}
	for i := range listed {
		listed[i].Place = positions[listed[i].Name]
	}
	for i, entry := range queue[:min(l.Holding, holdersMax)] {
		holder := child{Name: entry.name, Place: i + 1}
		s, found, err := c.Exists(ctx, path.Join(dir, entry.name))
		if err != nil && !errors.Is(err, client.ErrNoAuth) {
			return nil, err
		}
		if found {
			holder.Stat = new(describe(&s))
		}
		l.Holders = append(l.Holders, holder)
	}
	return l, nameParticipants(ctx, c, dir, listed, l.Holders)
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
				reads.Get(path.Join(dir, entry.Name))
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

func isContender(c child) bool {
	return (c.Stat == nil || c.Stat.Owner != "") && contenderName.MatchString(c.Name)
}

// queueOf returns the contenders among the given names, in the order of their sequence numbers. A participant from
// package recipes has several znodes with the same ID if it also queues in Curator's format. It counts only once.
func queueOf(names []string) []contender {
	var queue []contender
	for _, name := range names {
		if parts := contenderName.FindStringSubmatch(name); parts != nil {
			queue = append(queue, contender{name: name, id: parts[1], marker: parts[2], number: parts[3]})
		}
	}
	slices.SortFunc(queue, func(a, b contender) int { return cmp.Compare(a.number, b.number) })
	return slices.CompactFunc(queue, func(a, b contender) bool { return a.id == b.id && isRecipeID(a.id) })
}

// isRecipeID reports whether an ID is a random one of package recipes. Other libraries may give all contenders the same prefix.
func isRecipeID(id string) bool {
	return len(id) == 32 && strings.Trim(id, "0123456789abcdef") == ""
}

func countHolders(queue []contender) int {
	for i, entry := range queue {
		if i > 0 && !entry.sharesWith(queue[0]) {
			return i
		}
	}
	return len(queue)
}
