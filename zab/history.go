package zab

import (
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// history holds the newest part of the log in memory: all records that are not delivered yet, and
// some that are, so that followers that lag a little are served without reading the disk. The
// records are contiguous.
type history struct {
	// records[head:] are the records held. Dropping the oldest one only advances head; the method 'append' reclaims the
	// space later.
	records []record.Record
	head    int

	after zxid.Zxid // the record before the first one held
	bytes int       // size of the records held
}

func (h *history) reset(after zxid.Zxid) {
	*h = history{after: after}
}

func (h *history) append(r record.Record) {
	if h.head > reuse.CapacityMax && h.head*2 > len(h.records) {
		h.compact()
	}
	h.records = append(h.records, r)
	h.bytes += len(r.Raw)
}

// compact moves the records to the front. If the array is far too large for them, it replaces the array.
func (h *history) compact() {
	held := h.records[h.head:]
	h.head = 0
	if cap(h.records) > 4*max(len(held), reuse.CapacityMax) {
		h.records = slices.Clone(held)
		return
	}
	n := copy(h.records, held)
	clear(h.records[n:])
	h.records = h.records[:n]
}

// index returns the position of the first record after z.
func (h *history) index(z zxid.Zxid) int {
	n := len(h.records) - h.head
	return h.head + sort.Search(n, func(i int) bool { return h.records[h.head+i].Zxid > z })
}

// at returns the record z, if it is held.
func (h *history) at(z zxid.Zxid) (record.Record, bool) {
	if i := h.index(z); i > h.head && h.records[i-1].Zxid == z {
		return h.records[i-1], true
	}
	return record.Record{}, false
}

// holds reports whether all records after z are in memory.
func (h *history) holds(z zxid.Zxid) bool { return z >= h.after }

// truncate drops the records that follow the given zxid.
func (h *history) truncate(last zxid.Zxid) {
	i := h.index(last)
	for _, r := range h.records[i:] {
		h.bytes -= len(r.Raw)
	}
	clear(h.records[i:])
	h.records = h.records[:i]
	if last < h.after {
		h.after = last
	}
}

// trim drops the oldest records until at most bytesMax bytes are left. It never drops a record that comes after z.
func (h *history) trim(z zxid.Zxid, bytesMax int) {
	for h.bytes > bytesMax && h.head < len(h.records) && h.records[h.head].Zxid <= z {
		r := &h.records[h.head]
		h.bytes -= len(r.Raw)
		h.after = r.Zxid
		*r = record.Record{}
		h.head++
	}
}

// between returns the records whose zxids are greater than the argument 'after', and not greater than 'last'.
func (h *history) between(after, last zxid.Zxid) []record.Record {
	return h.records[h.index(after):h.index(last)]
}
