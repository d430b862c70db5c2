package operate

import (
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/wire"
)

// pathsShownMax limits the paths in a line.
const pathsShownMax = 10

// historyLine returns the entry as text. If the entry has several paths, it shows the ones that match the filter.
func historyLine(e *backup.HistoryEntry, long, values bool, f *backup.HistoryFilter) string {
	line := fmt.Appendf(nil, "%s %d %d", e.Op, e.Position.Epoch(), e.Position.Counter())
	if !long || e.Session == "" {
		return string(line)
	}
	add := func(format, value string) {
		if value != "" {
			line = fmt.Appendf(line, format, value)
		}
	}
	line = fmt.Appendf(line, " session=%s server=%d time=%d", e.Session, e.Server, e.TimeMs)
	add(" path=%q", e.Path)
	if values {
		add(" %s", valueText(&e.HistoryDetails))
	}
	add(" at=%s", time.UnixMilli(e.TimeMs).UTC().Format("2006-01-02T15:04:05.000Z"))
	add(" zxid=%s", e.Zxid)
	add(" address=%s", e.Address)
	for _, name := range e.Identities {
		add(" identity=%q", name)
	}
	add(" reason=%s", string(e.Reason))
	add(" operator=%q", e.Operator)
	add(" result=%s", e.Result)
	add(" created=%q", e.Created)
	if e.Skipped {
		add(" skipped=%q", e.Path)
	}
	shown := 0
	for op, d := range e.Parts {
		if f.Touches(d) && shown < pathsShownMax {
			shown++
			add(" "+op+"=%q", d.Name())
			if values {
				add(" %s", valueText(d))
			}
			if d.Skipped {
				add(" skipped=%q", d.Path)
			}
		}
	}
	if more := len(e.Ops) + len(e.Ephemerals) - shown; more > 0 {
		line = fmt.Appendf(line, " more=%d", more)
	}
	return string(line)
}

// valueBytesShown limits a value in a line.
const valueBytesShown = 80

// valueText returns the words for what the operation writes, or "" if it writes no data.
func valueText(d *backup.HistoryDetails) string {
	switch {
	case len(d.Data) == 0 && d.Code != wire.OpSetData:
		return ""
	case len(d.Data) <= valueBytesShown:
		return fmt.Sprintf("value=%q", d.Data)
	}
	end := valueBytesShown
	for end > valueBytesShown-utf8.UTFMax && !utf8.RuneStart(d.Data[end]) {
		end--
	}
	return fmt.Sprintf("value=%q... bytes=%d", d.Data[:end], len(d.Data))
}
