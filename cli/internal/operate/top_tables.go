package operate

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

const usageHeading = "REQ/S\tWRITES/S\tBYTES/S\tWATCHES\tEPHEMERALS\tSTORED"

func usageCells(u *top.Usage) string {
	return strings.Join([]string{number(u.Requests), number(u.Writes), byteCell(u.Bytes), number(u.Watches), number(u.Ephemerals), byteCell(u.Stored)}, "\t")
}

func number(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

func byteCell(v float64) string {
	if v < 1000 {
		return number(v)
	}
	return wording.ByteText(int64(v))
}

// reportLines returns the tables of a report for scripts, which rely on their columns. Text that clients control, such
// as paths and identities, goes in the last column, where it cannot be mistaken for another column.
func reportLines(r *top.Report) (lines []string) {
	add := func(heading string, rows []top.Row, cells func(*top.Row) string) {
		table := []string{heading}
		for i := range rows {
			table = append(table, cells(&rows[i]))
		}
		lines = append(append(lines, ""), console.Table(table)...)
	}
	lines = serverLines(r.Servers)
	add("SESSION\tCLIENT\tSERVER\t"+usageHeading+"\tIDENTITIES", r.Clients, func(r *top.Row) string {
		return fmt.Sprintf("%s\t%s\t%d\t%s\t%s", r.Session, cmp.Or(wording.PrintableLine(r.Address), "unknown"), r.Server, usageCells(&r.Usage),
			wording.PrintableLine(strings.Join(r.Identities, " ")))
	})
	add("ADDRESS\tSESSIONS\t"+usageHeading, r.Addresses, func(r *top.Row) string {
		return wording.PrintableLine(r.Address) + "\t" + number(r.Sessions) + "\t" + usageCells(&r.Usage)
	})
	add("ZNODES\t"+usageHeading+"\tSUBTREE", r.Subtrees, func(r *top.Row) string {
		return number(r.Znodes) + "\t" + usageCells(&r.Usage) + "\t" + wording.PrintableLine(r.Path)
	})
	if len(r.Slowed) == 0 {
		return lines
	}
	table := []string{"REQ/S\tTIME LEFT\tAT SERVERS\tSLOWED"}
	for _, s := range r.Slowed {
		table = append(table, fmt.Sprintf("%v\t%v\t%s\t%s", s.Rate, (time.Duration(s.LeftMs)*time.Millisecond).Round(time.Second),
			strings.Trim(fmt.Sprint(s.Servers), "[]"), wording.PrintableLine(s.Target)))
	}
	return append(append(lines, ""), console.Table(table)...)
}

// slowAnswer is the response time at which a server begins to be shown as slow.
const slowAnswer = 500 * time.Millisecond

func serverLines(servers []top.ServerState) []string {
	table := []string{"SERVER\tROLE\tSESSIONS\tREQ/S\tBYTES/S\tWATCHES\t"}
	for _, s := range servers {
		cells, note := "-\t-\t-\t-", s.Problem+"; the traffic and watches of its clients are missing"
		if u := s.Usage; u != nil {
			cells, note = strings.Join([]string{number(u.Sessions), number(u.Requests), byteCell(u.Bytes), number(u.Watches)}, "\t"), ""
			if s.TookMs >= slowAnswer.Milliseconds() {
				note = fmt.Sprintf("slow: it answered after %d ms", s.TookMs)
			}
		}
		table = append(table, fmt.Sprintf("%d\t%s\t%s\t%s", s.ID, cmp.Or(wording.PrintableLine(s.Role), "-"), cells, wording.PrintableLine(note)))
	}
	return console.Table(table)
}
