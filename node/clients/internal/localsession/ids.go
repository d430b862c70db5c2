package localsession

import (
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The id of a local session consists of tree.LocalSessionBit, a bit for sessions of a read-only server, the
// parts that distinguish servers and their runs, and a counter.
const (
	idReadOnly    uint64 = 1 << 62
	idServerBits         = 10
	idDirBits            = 8
	idBootBits           = 16
	idCounterBits        = 28
)

// IDBase returns the part of local session ids that is unique to this run of this server. The argument 'boot' is the
// number of starts that the data directory has counted. The incarnation distinguishes the directory from earlier ones.
func IDBase(server zxid.ServerID, incarnation [16]byte, boot uint64) uint64 {
	low := func(v uint64, bits int) uint64 { return v & (1<<bits - 1) }
	run := low(uint64(server), idServerBits)
	run = run<<idDirBits | low(uint64(incarnation[0]), idDirBits)
	run = run<<idBootBits | low(boot, idBootBits)
	return tree.LocalSessionBit | run<<idCounterBits
}
