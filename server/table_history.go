package server

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// tablesKept limits the history. Only the table that the members follow matters, but an operator
// may try several edits before one takes effect.
const tablesKept = 100

// tableHistory is the file in which a server records the numbers in each node table that it has
// read. The configuration has only a table's hash (design note "Members follow the node table").
type tableHistory struct {
	file string

	mu     sync.Mutex
	tables []pastTable // oldest first
}

type pastTable struct {
	Hash    uint64          `json:"hash"`
	Servers []zxid.ServerID `json:"servers"`
}

// attachTableHistory tells the node about earlier tables, and records those that it reads from now on.
func attachTableHistory(o *node.Options) *tableHistory {
	h := &tableHistory{file: filepath.Join(o.DataDir, "tables")}
	if text, err := os.ReadFile(h.file); err != nil || json.Unmarshal(text, &h.tables) != nil {
		h.tables = nil // without a history, a table removes nobody
	}
	o.EarlierTables = map[uint64][]zxid.ServerID{}
	for _, t := range h.tables {
		o.EarlierTables[t.Hash] = t.Servers
	}
	if read := o.ReadTable; read != nil {
		o.ReadTable = func() ([]engine.Member, uint64) {
			members, hash := read()
			h.add(members, hash)
			return members, hash
		}
	}
	return h
}

// add records a table. The data directory must exist.
func (h *tableHistory) add(members []engine.Member, hash uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if hash == 0 || slices.ContainsFunc(h.tables, func(t pastTable) bool { return t.Hash == hash }) {
		return
	}
	table := pastTable{Hash: hash}
	for _, m := range members {
		table.Servers = append(table.Servers, m.ID)
	}
	h.tables = append(h.tables[max(0, len(h.tables)+1-tablesKept):], table)
	text, _ := json.Marshal(h.tables) // never fails
	// A server must run on a full disk. Without the record, its next table removes nobody.
	_ = atomicfile.WriteFile(h.file, append(text, '\n'), 0o644)
}
