package lineage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ID is the random id of an epoch; 0 if it is unknown.
type ID uint64

// Cluster is the beginning of a cluster's id; 0 if it is unknown.
type Cluster uint32

// String returns the first digits of the cluster's id.
func (c Cluster) String() string { return fmt.Sprintf("%08x", uint32(c)) }

// Record identifies a record among all histories.
type Record struct {
	Cluster Cluster
	Zxid    zxid.Zxid
	ID      ID // of the zxid's epoch
}

// Verdict says whether a history contains a record.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	No      Verdict = "no"
	Unknown Verdict = "unknown"
)

// History describes a sequence of records by the last record of each epoch.
type History struct {
	// Start is the first zxid that the history can judge.
	Start zxid.Zxid
	// Ends is in ascending order.
	Ends []Record
}

// HistoryEndingAt returns what one record tells about the history that ends with it.
func HistoryEndingAt(r Record) History {
	return History{Start: zxid.New(r.Zxid.Epoch(), 0), Ends: []Record{r}}
}

// Contains says whether the history has the record r. One leader writes an epoch, so of two histories
// with the same id for it, the one that ends earlier in it is a prefix of the other.
func (h History) Contains(r Record) Verdict {
	if r.Zxid == 0 || r.Zxid < h.Start {
		return Unknown
	}
	own := h.Find(r.Zxid)
	switch {
	case !h.HasZxidOf(r):
		return No
	case own.ID == 0 || r.ID == 0:
		return Unknown
	case own.ID != r.ID:
		return No
	}
	return Yes
}

// HasZxidOf reports whether the history has a record with the cluster and the zxid of r. That is r,
// unless disks were rolled back.
func (h History) HasZxidOf(r Record) bool {
	own := h.Find(r.Zxid)
	isOtherCluster := own.Cluster != 0 && r.Cluster != 0 && own.Cluster != r.Cluster
	return own.Zxid != 0 && !isOtherCluster
}

// Find returns the history's record with the zxid z, or the zero value.
func (h History) Find(z zxid.Zxid) Record {
	i, _ := slices.BinarySearchFunc(h.Ends, z, func(end Record, z zxid.Zxid) int { return cmp.Compare(end.Zxid, z) })
	if z < h.Start || i == len(h.Ends) || h.Ends[i].Zxid.Epoch() != z.Epoch() {
		return Record{}
	}
	return Record{h.Ends[i].Cluster, z, h.Ends[i].ID}
}

// LastWithEpochID returns the last record whose epoch has an id, or the zero value. Later epochs
// have no transactions, unless an earlier release has led them.
func (h History) LastWithEpochID() Record {
	for _, end := range slices.Backward(h.Ends) {
		if end.ID != 0 {
			return end
		}
	}
	return Record{}
}
