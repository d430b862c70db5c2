package snapshot

import (
	"errors"
	"fmt"
	"path"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Receiver receives a snapshot file from a peer. Finish it with Install or Abort.
type Receiver struct {
	fs      vfs.FS
	dir     string
	cluster [16]byte
	zxid    zxid.Zxid
	temp    string
	f       vfs.File
	size    int64
	off     int64
}

// NewReceiver prepares to receive the snapshot as of z, whose file has the given size in bytes. It reserves the space
// immediately, so a full disk is detected before anything is sent. If the cluster id is zero, a snapshot of any cluster
// is accepted.
func NewReceiver(fsys vfs.FS, dir string, cluster [16]byte, z zxid.Zxid, size int64) (*Receiver, error) {
	temp := path.Join(dir, "receive."+Name(z)+tempSuffix)
	f, err := fsys.Create(temp)
	if err != nil {
		return nil, fmt.Errorf("receive snapshot: %w", err)
	}
	r := &Receiver{fs: fsys, dir: dir, cluster: cluster, zxid: z, temp: temp, f: f, size: size}
	if err := f.Preallocate(size); err != nil {
		return nil, errors.Join(fmt.Errorf("receive a snapshot of %d bytes: %w", size, err), r.Abort())
	}
	return r, nil
}

// Write appends bytes.
func (r *Receiver) Write(p []byte) (int, error) {
	if int64(len(p)) > r.size-r.off {
		return 0, fmt.Errorf("%w: got %d bytes at %d of %d", ErrLength, len(p), r.off, r.size)
	}
	n, err := r.f.WriteAt(p, r.off)
	r.off += int64(n)
	return n, err
}

// Open reads the received file, so that the caller can refuse a snapshot before Install.
func (r *Receiver) Open() (*Reader, error) {
	if err := r.checkComplete(); err != nil {
		return nil, err
	}
	return open(r.fs, r.temp, Name(r.zxid))
}

func (r *Receiver) checkComplete() error {
	if r.off != r.size {
		return fmt.Errorf("%w: %d of %d bytes received", ErrLength, r.off, r.size)
	}
	return nil
}

// Install verifies the file and durably adds it to this server's snapshots (rule install-all-or-nothing). If the file
// is incomplete, cannot be fsynced or fails the verification, Install removes it.
func (r *Receiver) Install() (Info, error) {
	if err := r.checkComplete(); err != nil {
		return Info{}, errors.Join(err, r.Abort())
	}
	if err := r.f.Sync(); err != nil {
		return Info{}, errors.Join(fmt.Errorf("receive snapshot: %w", err), r.Abort())
	}
	f := r.f
	r.f = nil
	if err := f.Close(); err != nil {
		return Info{}, errors.Join(err, r.fs.Remove(r.temp))
	}
	h, size, err := verify(r.fs, r.temp, Name(r.zxid))
	if err == nil && r.cluster != [16]byte{} && h.ClusterID != r.cluster {
		err = fmt.Errorf("%w: cluster %x, want %x", ErrForeign, h.ClusterID, r.cluster)
	}
	if err != nil {
		return Info{}, errors.Join(err, r.fs.Remove(r.temp))
	}
	return install(r.fs, r.dir, r.temp, Name(r.zxid), size)
}

// Abort removes the received part, which the sender still has. It does nothing after Install.
func (r *Receiver) Abort() error {
	if r.f == nil {
		return nil
	}
	err := errors.Join(r.f.Close(), r.fs.Remove(r.temp))
	r.f = nil
	return err
}
