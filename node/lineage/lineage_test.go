package lineage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func at(cluster Cluster, epoch zxid.Epoch, counter uint32, id ID) Record {
	return Record{cluster, zxid.New(epoch, counter), id}
}

func TestContains(t *testing.T) {
	list := EpochList{IDs: map[zxid.Epoch]ID{2: 22, 5: 55}}
	h := list.LogHistory(1, []record.Span{{Epoch: 2, Last: 9}, {Epoch: 3, Last: 4}, {Epoch: 5, Last: 7}, {Epoch: 6}})
	for r, want := range map[Record]Verdict{
		at(1, 2, 9, 22):  Yes,
		at(0, 5, 1, 55):  Yes,
		at(1, 2, 10, 22): No,
		at(1, 2, 3, 23):  No,
		at(1, 4, 1, 0):   No,
		at(1, 7, 0, 0):   No,
		at(2, 3, 1, 0):   No,
		at(1, 2, 3, 0):   Unknown,
		at(1, 3, 4, 33):  Unknown,
		at(1, 1, 4, 11):  Unknown,
		{}:               Unknown,
	} {
		require.Equal(t, want, h.Contains(r), "%+v", r)
	}
	require.Equal(t, at(1, 5, 7, 55), h.LastWithEpochID())
}

func TestHistoryJudgesOnlyWhatItKnows(t *testing.T) {
	h := HistoryEndingAt(at(0, 2, 9, 22))
	require.Equal(t, Yes, h.Contains(at(1, 2, 5, 22)), "an unknown cluster is no other one")
	h.Start = zxid.New(2, 6)
	require.False(t, h.HasZxidOf(at(1, 2, 5, 22)), "an import has replaced that record's znodes")
	require.Equal(t, Unknown, History{}.Contains(Record{}))
}

func TestElectionIsNoRestore(t *testing.T) {
	list := EpochList{IDs: map[zxid.Epoch]ID{1: 11}}
	log := list.LogHistory(1, []record.Span{{Epoch: 1, Last: 50}, {Epoch: RestoredEpochs, Last: 8}})
	require.Equal(t, Yes, list.TreeHistory(log).Contains(at(1, 1, 20, 11)))
}

func TestZnodesContinueTheSourceOfARestore(t *testing.T) {
	list := EpochList{IDs: map[zxid.Epoch]ID{1: 11, 1200: 12}}
	log := list.LogHistory(1, []record.Span{{Epoch: 1, Last: 50}, {Epoch: 1200, Last: 8}})
	own, ofSource, later := at(1, 1, 20, 11), at(2, 1, 20, 21), at(1, 1200, 8, 12)
	verdicts := func() []Verdict {
		h := Parse(list.Bytes()).TreeHistory(log)
		return []Verdict{h.Contains(own), h.Contains(ofSource), h.Contains(later)}
	}
	require.Equal(t, []Verdict{Unknown, Unknown, Yes}, verdicts(), "only the jump shows the restore")
	list.Replaced = zxid.New(1200, 2)
	require.Equal(t, []Verdict{Unknown, Unknown, Yes}, verdicts(), "an import has no source")
	list.Source = HistoryEndingAt(at(2, 1, 30, 21))
	require.Equal(t, []Verdict{No, Yes, Yes}, verdicts())
	require.Equal(t, Yes, log.Contains(own), "a follower that was down during the restore has not diverged")

	log.Ends = append(log.Ends, at(1, 2500, 3, 0))
	require.Equal(t, []Verdict{Unknown, Unknown, Unknown}, verdicts(), "an earlier release has restored it again")
}

func TestListForgetsTheOldestEpochs(t *testing.T) {
	list := EpochList{IDs: map[zxid.Epoch]ID{}, Replaced: zxid.New(9000, 1)}
	for e := zxid.Epoch(1); e <= epochsMax+1; e++ {
		list.IDs[e] = ID(e)
		list.Source.Ends = append(list.Source.Ends, at(0xabcdef01, e, 5, ID(e)))
	}
	read := Parse(append(list.Bytes(), "a line of a later release\nepoch\n"...))
	require.Len(t, read.IDs, epochsMax)
	require.NotContains(t, read.IDs, zxid.Epoch(1))
	require.Equal(t, list.Source.Ends[1:], read.Source.Ends)
	require.Equal(t, Unknown, read.Source.Contains(list.Source.Ends[0]))

	list.IDs[9001] = 7
	require.Equal(t, list.Bytes(), withEpoch(read.Bytes(), 9001, 7))
}
