package lineage

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// EpochList is the content of the znode at Path. As text, it has a line for each fact:
//
//	epoch 7 9f86d081884c7d65                      an epoch of this cluster, and its id
//	replaced 0x100000003 0x100000000              EpochList.Replaced, and the Start of EpochList.Source
//	source 5e884898 0x30000002a 2c26b46b68ffc68f  an end of EpochList.Source: cluster, zxid and id
type EpochList struct {
	IDs map[zxid.Epoch]ID
	// Replaced is the record that finished the last restore or import; 0 if none is known.
	Replaced zxid.Zxid
	// Source is the history of the data that was restored then. It has no ends after an import.
	Source History
}

const (
	epochLine    = "epoch %d %016x\n"
	replacedLine = "replaced 0x%x 0x%x\n"
	sourceLine   = "source %08x 0x%x %016x\n"

	// epochsMax limits the list's own epochs, and those of its source.
	epochsMax = 1000
)

// Parse is the inverse of EpochList.Bytes. It skips lines that it does not understand.
func Parse(data []byte) EpochList {
	l := EpochList{IDs: map[zxid.Epoch]ID{}}
	for line := range strings.Lines(string(data)) {
		scan := func(format string, values ...any) bool {
			_, err := fmt.Sscanf(line, format, values...)
			return err == nil
		}
		var epoch zxid.Epoch
		var r Record
		var start zxid.Zxid
		switch {
		case scan(epochLine, &epoch, &r.ID):
			l.IDs[epoch] = r.ID
		case scan(replacedLine, &r.Zxid, &start):
			l.Replaced, l.Source.Start = r.Zxid, start
		case scan(sourceLine, &r.Cluster, &r.Zxid, &r.ID):
			l.Source.Ends = append(l.Source.Ends, r)
		}
	}
	return l
}

// Bytes returns the list as text. It leaves out the oldest epochs if there are too many.
func (l EpochList) Bytes() (text []byte) {
	for _, epoch := range trimToNewestEpochs(slices.Sorted(maps.Keys(l.IDs))) {
		text = fmt.Appendf(text, epochLine, uint32(epoch), l.IDs[epoch])
	}
	if l.Replaced == 0 {
		return text
	}
	start, ends := l.Source.Start, trimToNewestEpochs(l.Source.Ends)
	if len(ends) < len(l.Source.Ends) {
		start = max(start, zxid.New(ends[0].Zxid.Epoch(), 0))
	}
	text = fmt.Appendf(text, replacedLine, uint64(l.Replaced), uint64(start))
	for _, end := range ends {
		text = fmt.Appendf(text, sourceLine, uint32(end.Cluster), uint64(end.Zxid), end.ID)
	}
	return text
}

// withEpoch adds an epoch to the text of a list. The first write after an election waits for it, so it does
// not parse the text.
func withEpoch(text []byte, epoch zxid.Epoch, id ID) []byte {
	var epochs, others [][]byte
	for line := range bytes.Lines(text) {
		switch {
		case !bytes.HasSuffix(line, []byte("\n")): // only a super user can have written that
		case bytes.HasPrefix(line, []byte("epoch ")):
			epochs = append(epochs, line)
		default:
			others = append(others, line)
		}
	}
	epochs = append(epochs, fmt.Appendf(nil, epochLine, uint32(epoch), id))
	return bytes.Join(slices.Concat(trimToNewestEpochs(epochs), others), nil)
}

func trimToNewestEpochs[T any](epochs []T) []T { return epochs[max(0, len(epochs)-epochsMax):] }

// LogHistory returns the history of a cluster's records, which have this epoch vector.
func (l EpochList) LogHistory(cluster Cluster, spans []record.Span) (h History) {
	for _, span := range spans {
		h.Ends = append(h.Ends, Record{cluster, zxid.New(span.Epoch, span.Last), l.IDs[span.Epoch]})
	}
	if len(spans) > 0 {
		h.Start = zxid.New(spans[0].Epoch, 0)
	}
	return h
}

// RestoredEpochs is the least number of epochs that a restore skips.
const RestoredEpochs = 1000

// TreeHistory returns the history of the znodes, given that of the log. They differ after a restore: the
// log still has the earlier records, but the znodes continue the restore's source.
func (l EpochList) TreeHistory(log History) History {
	// Earlier releases, and interrupted commands, do not record a restore. Only its jump shows it.
	for i := len(log.Ends) - 1; i > 0; i-- {
		before, after := log.Ends[i-1].Zxid.Epoch(), log.Ends[i].Zxid.Epoch()
		if after-before >= RestoredEpochs && after > l.Replaced.Epoch() {
			return History{Start: zxid.New(after, 0), Ends: log.Ends}
		}
	}
	if len(l.Source.Ends) == 0 {
		return History{Start: max(log.Start, l.Replaced), Ends: log.Ends}
	}
	h := History{Start: l.Source.Start, Ends: slices.Clone(l.Source.Ends)}
	for _, end := range log.Ends {
		if end.Zxid >= l.Replaced {
			h.Ends = append(h.Ends, end)
		}
	}
	return h
}
