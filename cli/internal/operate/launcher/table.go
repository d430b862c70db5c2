package launcher

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
)

func (s *subject) rows(context.Context) ([]string, error) { return canonicalRows(s.table), nil }

// canonicalRows returns the rows in a form that can be compared. It is Table.Text plus the priorities, because a server
// must restart to get a new priority.
func canonicalRows(table *config.Table) []string {
	lines := strings.Split(strings.TrimSpace(table.Text()), "\n")
	for i, row := range table.Rows {
		lines[i] = strings.Replace(lines[i], fmt.Sprint(row.ID), fmt.Sprint(row.ConfiguredID()), 1)
		if row.Priority != 0 {
			lines[i] += fmt.Sprintf(" priority=%d", row.Priority)
		}
	}
	return lines
}

func (s *subject) addresses(context.Context) (addresses []string, err error) {
	for _, row := range s.chosen {
		if row.ClientPort == 0 {
			return nil, fmt.Errorf("%s:%d: server %d has no client_port; this script needs one for each server",
				s.table.Name, row.Line, row.ConfiguredID())
		}
		addresses = append(addresses, row.ClientAddress())
	}
	return addresses, nil
}

// inOrder returns the rows, sorted by their numbers in the node table.
func inOrder(table *config.Table) []config.Row {
	byNumber := func(a, b config.Row) int { return cmp.Compare(a.ConfiguredID(), b.ConfiguredID()) }
	return slices.SortedFunc(slices.Values(table.Rows), byNumber)
}

func numbersOf(rows []config.Row) (numbers []string) {
	for _, row := range rows {
		numbers = append(numbers, fmt.Sprint(row.ConfiguredID()))
	}
	return numbers
}
