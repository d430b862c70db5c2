package monitor

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Trees implements the admin commands that copy and replace the whole tree, in the format of ZooKeeper's
// snapshots. A function is nil if its command is disabled.
type Trees struct {
	// Snapshot returns a copy with everything that was acknowledged before the call.
	Snapshot func(context.Context) (*TreeCopy, error)
	// Restore replaces the content of the cluster by a snapshot, and returns the snapshot's last zxid.
	Restore func(context.Context, io.Reader) (int64, error)
}

// TreeCopy is an open snapshot.
type TreeCopy struct {
	io.ReadCloser
	Zxid, Size int64
}

// treeTransferTimeout limits how long a client may take to send or receive a tree.
const treeTransferTimeout = time.Hour

// beginTreeTransfer starts a snapshot or restore command, of which only one may run at a time. The caller calls the
// returned function at the end.
func (m *Monitor) beginTreeTransfer(w http.ResponseWriter, enabled bool, setting string) (done func(), err error) {
	if !enabled {
		return nil, &commandError{http.StatusServiceUnavailable, "this command is disabled; set " + setting}
	}
	if !m.treeBusy.TryLock() {
		return nil, &commandError{http.StatusTooManyRequests, "another snapshot or restore is in progress"}
	}
	end, c := time.Now().Add(treeTransferTimeout), http.NewResponseController(w)
	_, _ = c.SetReadDeadline(end), c.SetWriteDeadline(end) // the usual deadlines are too short for a whole tree
	return m.treeBusy.Unlock, nil
}

func (m *Monitor) commandSnapshot(w http.ResponseWriter, r *http.Request) (object, error) {
	done, err := m.beginTreeTransfer(w, m.trees.Snapshot != nil, "admin.snapshot")
	if err != nil {
		return nil, err
	}
	defer done()
	treeCopy, err := m.trees.Snapshot(r.Context())
	if err != nil {
		return nil, &commandError{http.StatusInternalServerError, err.Error()}
	}
	defer treeCopy.Close() //nolint:errcheck // it was only read
	h := w.Header()
	h["last_zxid"], h["snapshot_size"] = []string{fmt.Sprintf("0x%x", treeCopy.Zxid)}, []string{fmt.Sprint(treeCopy.Size)} // set directly, to keep ZooKeeper's spelling of the names
	if r.URL.Query().Get("streaming") == "false" {
		return nil, nil
	}
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Length", fmt.Sprint(treeCopy.Size))
	_, _ = io.Copy(w, treeCopy) // if this fails, the client notices by the length
	return nil, errResponseSent
}

func (m *Monitor) commandRestore(w http.ResponseWriter, r *http.Request) (object, error) {
	done, err := m.beginTreeTransfer(w, m.trees.Restore != nil, "admin.restore")
	if err != nil {
		return nil, err
	}
	defer done()
	m.opt.Log.Warn().Str("client", r.RemoteAddr).Msg("replacing the content of the cluster by a snapshot")
	zxid, err := m.trees.Restore(r.Context(), r.Body)
	if err != nil {
		return nil, &commandError{http.StatusInternalServerError, err.Error()}
	}
	return object{{"last_zxid", zxid}}, nil
}
