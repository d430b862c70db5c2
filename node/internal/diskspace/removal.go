package diskspace

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Purge gives up the oldest snapshot and its log. It first reads the snapshot on which the server would then fall back. That
// takes long, so a worker of its own calls Verify, and the writer of the log calls Finish afterwards.
type Purge interface {
	// Verify reads the next piece, and reports whether the reading has ended.
	Verify() (done bool)
	// Abandon ends a reading that is not done.
	Abandon()
	// Finish removes the files if the reading has succeeded, and if they are still the oldest. It returns the zxid after which
	// the log now begins; 0 if that has not changed.
	Finish() (base zxid.Zxid, removed bool, err error)
}
