package engine

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// When the machine has run out of file descriptors, memory or disk space, nothing on the disk is lost: the server tries
// again until it succeeds. In the meantime it does what can help. It closes some clients' connections, and it transfers
// the leadership to a server that can write, if such servers are a quorum.

const (
	// diskFullLogEvery is how often a full disk is logged.
	diskFullLogEvery = 10 * time.Second
	// shedEvery is the least time between two rounds of closing connections, so that the last round can take effect.
	shedEvery = time.Second
	// blockedMax is how long a leader's log may wait for a file descriptor before the leader gives way to another
	// server. Usually closing connections frees one earlier.
	blockedMax = time.Second
)

// spaceWait says what the server cannot store because its disk is full.
type spaceWait struct {
	records  atomic.Bool
	snapshot atomic.Bool // a snapshot from another server
}

// WaitsForDiskSpace reports whether a full disk keeps this server from storing the cluster's data. Any goroutine may call it.
func (e *Engine) WaitsForDiskSpace() bool { return e.space.records.Load() || e.space.snapshot.Load() }

// onPreallocateFailed handles an error that keeps the log from getting its next segment. The argument 'blocked' is set if
// records are already waiting for that segment.
func (e *Engine) onPreallocateFailed(err error, blocked bool) {
	now := e.host.Now()
	if vfs.IsDiskFull(err) && !e.DiskFull() {
		// Start a cleanup now. Normally a cleanup starts only after further records have been logged, and there may be
		// no space for them.
		e.disk.RequestPurge()
		e.snapshotIfDue()
	}
	e.health.full.Store(vfs.IsDiskFull(err))
	if e.DiskFull() && e.disk.SpaceGauge().ProtectionEnabled() {
		e.snapshotIfDue() // no record may be applied any more, and only a snapshot lets the log be removed
	}
	e.space.records.Store(blocked && vfs.IsDiskFull(err))
	if blocked && e.blockedSince == 0 {
		e.blockedSince = now
	}
	if vfs.IsOutOfResources(err) && !vfs.IsDiskFull(err) {
		e.shedConnections(err)
		if !blocked || now-e.blockedSince < blockedMax {
			return // closing the connections may still free a descriptor in time
		}
	} else {
		e.logPreallocateFailure(err, now)
	}
	e.replica.SetHasFreeSpace(false)
}

// logPreallocateFailure logs why the log cannot get its next file, unless it has just done so.
func (e *Engine) logPreallocateFailure(err error, now time.Duration) {
	if !e.diskFullLines.AllowAt(now) {
		return
	}
	message := "the log cannot get its next file: correct the data directory, or this server ends when the present file is full"
	var code diagnosis.Code
	if vfs.IsDiskFull(err) {
		code = diagnosis.DiskFull
		message = "the disk is full; until it has room, this server " +
			"leads only if most others have no room either, and writes wait when its log is full"
	}
	e.opt.Log.Error().EmbedObject(code).Err(err).Msg(message)
}

// onDiskSpaceFreed lets the server lead again.
func (e *Engine) onDiskSpaceFreed() {
	e.blockedSince = 0
	e.space.records.Store(false)
	e.health.full.Store(false)
	e.opt.Log.Info().Msg("there is room for the next log segment again")
	e.replica.SetHasFreeSpace(true)
	e.retrySnapshotAfterSpaceFreed()
}

// ShedIfExhausted handles exhausted resources: it closes some clients' connections if a file or connection could not be opened for a
// lack of file descriptors or memory. It returns false if err has another reason. Any goroutine may call it.
func (e *Engine) ShedIfExhausted(err error) bool {
	if !vfs.IsOutOfResources(err) || vfs.IsDiskFull(err) {
		return false
	}
	e.Post(func() { e.shedConnections(err) })
	return true
}

// shedConnections closes some connections of clients, unless it has just done so.
func (e *Engine) shedConnections(err error) {
	now := e.host.Now()
	if e.lastShedAt != 0 && now-e.lastShedAt < shedEvery {
		return
	}
	e.lastShedAt = now
	closed := e.clients.ShedLoad()
	e.opt.Log.Error().EmbedObject(diagnosis.FilesLow).Err(err).Int("closed", closed).
		Msg("the server lacks file descriptors or memory for itself and closes connections of clients; " +
			"raise the limit of open files (LimitNOFILE, ulimit -n), or set max_connections")
}
