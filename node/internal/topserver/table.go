package topserver

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/top"
)

// keyOf returns what tells the rows of a table apart.
func keyOf(r *top.Row) string { return cmp.Or(r.Session, r.Path, r.Address) }

// table sums up rows.
type table map[string]*top.Row

func (t table) add(r *top.Row) {
	existing := t[keyOf(r)]
	if existing == nil {
		copied := *r
		t[keyOf(r)] = &copied
		return
	}
	if r.Sessions > 0 && existing.Sessions == 0 { // the session has moved to the server that reported r
		existing.Address, existing.Identities, existing.Server = r.Address, r.Identities, r.Server
	}
	addUsage(&existing.Usage, &r.Usage)
}

// topRows returns the rows with the highest values in a column, up to the given limit. If the column is "", it takes
// the highest row of each column, then the second highest of each, and so on.
func (t table) topRows(column string, limit int) []top.Row {
	var rankings [][]*top.Row
	first := max(0, slices.Index(top.Columns[:], column))
	for i, name := range top.Columns {
		if column == "" || column == name {
			rankings = append(rankings, t.ranking(i, limit))
		}
	}
	var chosen []*top.Row
	for rank := range limit {
		for _, ranking := range rankings {
			if rank < len(ranking) && len(chosen) < limit && !slices.Contains(chosen, ranking[rank]) {
				chosen = append(chosen, ranking[rank])
			}
		}
	}
	slices.SortFunc(chosen, func(a, b *top.Row) int { return compareRowsDescending(first, a, b) })
	rows := make([]top.Row, len(chosen))
	for i, r := range chosen {
		rows[i] = *r
		roundUsage(&rows[i].Usage)
	}
	return rows
}

// ranking returns the rows with the highest values in a column, up to the given limit. It leaves out the rows whose
// value is 0.
func (t table) ranking(column, limit int) (list []*top.Row) {
	for _, r := range t {
		if *r.Fields()[column] == 0 || len(list) == limit && compareRowsDescending(column, r, list[limit-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(list, r, func(a, b *top.Row) int { return compareRowsDescending(column, a, b) })
		list = slices.Insert(list[:min(len(list), limit-1)], at, r)
	}
	return list
}

// compareRowsDescending sorts rows by a column in descending order, and breaks ties by their memory.
func compareRowsDescending(column int, a, b *top.Row) int {
	if x, y := *a.Fields()[column], *b.Fields()[column]; x != y {
		return cmp.Compare(y, x)
	}
	if a.Stored != b.Stored {
		return cmp.Compare(b.Stored, a.Stored)
	}
	return strings.Compare(keyOf(a), keyOf(b))
}

func (t table) addAll(rows []top.Row) {
	for i := range rows {
		t.add(&rows[i])
	}
}

// rows returns all rows, in no order.
func (t table) rows() (rows []top.Row) {
	for _, r := range t {
		rows = append(rows, *r)
	}
	return rows
}

// prune reduces a table to its top rows.
func (t table) prune(q top.Query) {
	kept := t.topRows(q.Sort, q.Limit*overfetch)
	clear(t)
	for i := range kept {
		t.add(&kept[i])
	}
}

// overfetch is a factor: each server reports up to this many times the rows that Query.Limit asks for, because adding
// up the rows of all servers can change their order.
const overfetch = 3

func addUsage(sum, u *top.Usage) {
	values := u.Fields()
	for i, field := range sum.Fields() {
		*field += *values[i]
	}
}

// roundUsage keeps one decimal of the rates of requests and writes, and none of the other values.
func roundUsage(u *top.Usage) {
	for _, v := range u.Fields() {
		if v == &u.Requests || v == &u.Writes {
			*v = math.Round(*v*10) / 10
		} else {
			*v = math.Round(*v)
		}
	}
}
