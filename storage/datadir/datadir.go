package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var (
	// ErrWrongServer: the directory belongs to another server number.
	ErrWrongServer = errors.New("wrong data directory")
	// ErrIdentityLost: the directory has content, but no readable identity.
	ErrIdentityLost = errors.New("the data directory has lost its identity")
	// ErrMetaLost: both slots of the meta file are damaged.
	ErrMetaLost = errors.New("the data directory has lost its promises")
	// ErrBound: the directory already belongs to another cluster.
	ErrBound = errors.New("the data directory belongs to another cluster")
	// ErrPromised: this epoch was promised to another server, or a later one was promised.
	ErrPromised = errors.New("epoch already promised")
	// ErrFailed: an earlier write failed; the process must end
	// (rule failed-sync-is-final).
	ErrFailed = errors.New("an earlier write to the data directory failed")
)

// IdentityFile exists in every data directory that a server has used.
const IdentityFile = "identity"

const (
	metaFileName = "meta"
	lockFile     = "lock"
)

// Options identify the server that opens the directory.
type Options struct {
	ServerID    zxid.ServerID
	Incarnation [16]byte // random bytes, used if the directory is new
	Program     string   // the version of this program's source
	// AnyServer also opens the directory of another server, to find out what is in it.
	AnyServer bool

	beginning *InitialContent // the initial content; set only by Create
}

// Dir is an open data directory.
type Dir struct {
	fs       vfs.FS
	dir      string
	lock     atomic.Pointer[io.Closer] // only the owner's goroutine sets it
	identity atomic.Pointer[Identity]  // only the owner's goroutine sets it
	meta     metaFile
	failed   error
	program  string
	// noFileIdentity is set if the file system cannot tell whether a name still refers to an open file.
	noFileIdentity bool
}

// InitialContent is the initial content of a new directory whose server takes over the data of another program, such as
// ZooKeeper.
type InitialContent struct {
	Cluster [16]byte
	Meta    Meta
	// Fill writes the log and the snapshots into their empty directories. The data directory gets its identity only
	// afterward.
	Fill func(*Dir) error
}

// Create creates a data directory with the initial content b, and closes it. It can be repeated after a crash
// interrupted it.
func Create(fsys vfs.FS, dir string, o Options, b *InitialContent) error {
	o.beginning = b
	d, err := Open(fsys, dir, o)
	if err != nil {
		return err
	}
	return d.Close()
}

// Open opens the data directory, and creates it if it does not exist.
func Open(fsys vfs.FS, dir string, o Options) (*Dir, error) {
	dir = path.Clean(dir)
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	d := &Dir{fs: fsys, dir: dir, program: o.Program, noFileIdentity: vfs.IsUnlinked(lock, path.Join(dir, lockFile))}
	d.lock.Store(&lock)
	err = d.checkFormat()
	if err == nil && o.beginning == nil {
		err = CheckNoUnfinishedRestore(fsys, dir)
	}
	if err == nil {
		err = d.finishSettingAside()
	}
	if err == nil {
		err = d.loadOrCreate(o)
	}
	if err == nil {
		err = d.writeFormatFile(d.Identity())
	}
	if err != nil {
		if d.meta.f != nil {
			err = errors.Join(err, d.meta.f.Close())
		}
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

func (d *Dir) loadOrCreate(o Options) error {
	err := d.readIdentity()
	if errors.Is(err, fs.ErrNotExist) {
		return d.create(o)
	}
	if err != nil {
		return err
	}
	if d.Identity().Server != o.ServerID && !o.AnyServer {
		return d.WrongServerError(o.ServerID)
	}
	if err := d.checkNotRefusedByCluster(); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	inSync, err := d.readMeta(d.fs.OpenWrite)
	if err != nil {
		return err
	}
	if inSync {
		// The meta file may have been read from the page cache only, so fsync it (rule sync-what-you-read).
		return d.meta.f.Sync()
	}
	return d.meta.write(d.meta.current)
}

func (d *Dir) readIdentity() error {
	file := d.path(IdentityFile)
	b, err := vfs.ReadFile(d.fs, file, slotBytes)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	identity, err := decodeIdentity(b)
	if err != nil {
		return identityLostError(file, err.Error())
	}
	d.identity.Store(&identity)
	return nil
}

// readMeta opens and reads the meta file. inSync reports whether both slots have the same content.
func (d *Dir) readMeta(open func(name string) (vfs.File, error)) (inSync bool, err error) {
	d.meta.f, err = open(d.path(metaFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return false, d.metaLostError("the file is missing")
	}
	if err != nil {
		return false, fmt.Errorf("data directory: %w", err)
	}
	found, inSync, err := d.meta.load()
	if err == nil && !found {
		return false, d.metaLostError("both slots are damaged")
	}
	return inSync, err
}

// WrongServerError returns the error for a server that must not use this directory.
func (d *Dir) WrongServerError(id zxid.ServerID) error {
	return fmt.Errorf("%w: %s belongs to server %d, but this is server %d; correct the server number or the directory. "+
		"'zabkeeper backup verify %[2]s' shows its cluster and its last change",
		ErrWrongServer, d.dir, d.Identity().Server, id)
}

func identityLostError(file, reason string) error {
	return fmt.Errorf("%w: %s: %s; %s", ErrIdentityLost, file, reason, ResetAdvice(path.Dir(file)))
}

// ResetAdvice returns advice for the end of an error message: what to do with a directory whose server cannot continue.
func ResetAdvice(dir string) string { return remedy.ReplaceData(dir) }

func (d *Dir) metaLostError(reason string) error {
	return fmt.Errorf("%w: %s: %s; %s", ErrMetaLost, d.path(metaFileName), reason, ResetAdvice(d.dir))
}

// create sets up a new directory. It can be repeated after a crash interrupted it.
func (d *Dir) create(o Options) (err error) {
	if o.beginning == nil {
		err = d.checkUnused()
	} else {
		err = d.removeLeftovers()
	}
	if err != nil {
		return err
	}
	for _, dir := range []string{d.LogDir(), d.SnapDir()} {
		if err := d.fs.MkdirAll(dir); err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	if d.meta.f, err = d.fs.Create(d.path(metaFileName)); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := d.meta.write(Meta{}); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	for p := d.dir; parent(p) != p; p = parent(p) {
		// An error that says that an ancestor cannot be fsynced at all is harmless, because the server has not created
		// anything in such a directory.
		if err := d.fs.SyncDir(parent(p)); err != nil && !errno.IsFsyncUnsupported(err) {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	fresh := Identity{Server: o.ServerID, Incarnation: o.Incarnation}
	if b := o.beginning; b != nil {
		fresh.ClusterID = b.Cluster
		if err := b.Fill(d); err != nil {
			return err
		}
		if err := d.meta.write(b.Meta); err != nil {
			return err
		}
	}
	d.identity.Store(&fresh)
	if err := vfs.WriteFile(d.fs, d.path(IdentityFile), fresh.encode()); err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	return nil
}

// checkUnused fails if a directory without an identity has been used before (rule votes-belong-to-directories): if it
// has records, snapshots, or a meta file with any value other than zero.
func (d *Dir) checkUnused() error {
	for _, dir := range []string{d.LogDir(), d.SnapDir()} {
		names, err := serverFiles(d.fs, dir)
		if err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
		if len(names) > 0 {
			return identityLostError(d.path(IdentityFile), fmt.Sprintf("missing, but %s contains %s", dir, names[0]))
		}
	}
	metas, err := d.readMetaSlots()
	for _, m := range metas {
		if m != (Meta{}) {
			return identityLostError(d.path(IdentityFile), fmt.Sprintf("missing, but the server has started %d times", m.Boots))
		}
	}
	return err
}

// readMetaSlots returns the content of the valid slots of the meta file, if that file exists.
func (d *Dir) readMetaSlots() (valid []Meta, err error) {
	b, err := vfs.ReadFile(d.fs, d.path(metaFileName), 2*slotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	for slot := 0; slot < len(b); slot += slotBytes {
		if _, m, ok := decodeSlot(b[slot:]); ok {
			valid = append(valid, m)
		}
	}
	return valid, nil
}

// removeLeftovers removes what an interrupted Create has left behind. It fails if a server has ever started with this
// directory. So nothing is lost: the removed files contain only what the caller is about to write again.
func (d *Dir) removeLeftovers() error {
	metas, err := d.readMetaSlots()
	if err != nil {
		return err
	}
	if len(metas) == 0 || slices.ContainsFunc(metas, func(m Meta) bool { return m.Boots > 0 }) {
		return d.checkUnused()
	}
	return d.removeLogAndSnapshots()
}

// RemoveServerData removes what a server has left in a directory whose identity was removed, so that Create can use the
// directory again. It can be repeated after a crash. Removing these files is safe, because the operator gave them up by
// removing the identity and going back to ZooKeeper.
func RemoveServerData(fsys vfs.FS, dir string) error {
	d := &Dir{fs: fsys, dir: path.Clean(dir)}
	err := d.removeLogAndSnapshots()
	if err == nil {
		err = fsys.Remove(d.path(metaFileName))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = fsys.SyncDir(d.dir)
	}
	return err
}

func (d *Dir) removeLogAndSnapshots() error {
	for _, dir := range []string{d.LogDir(), d.SnapDir()} {
		names, err := serverFiles(d.fs, dir)
		for _, name := range names {
			err = errors.Join(err, d.fs.Remove(path.Join(dir, name)))
		}
		if err == nil && len(names) > 0 {
			err = d.fs.SyncDir(dir)
		}
		if err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	return nil
}

func (d *Dir) path(name string) string { return path.Join(d.dir, name) }

// parent is path.Dir for a path that may have a drive and backslashes.
func parent(dir string) string { return filepath.ToSlash(filepath.Dir(dir)) }

// LogDir returns the directory of the write-ahead log.
func (d *Dir) LogDir() string { return d.path("log") }

// SnapDir returns the directory of snapshots.
func (d *Dir) SnapDir() string { return d.path("snap") }

// Identity returns the directory's identity. Any goroutine may call it.
func (d *Dir) Identity() Identity { return *d.identity.Load() }

// Meta returns the current content of the meta file.
func (d *Dir) Meta() Meta { return d.meta.current }

// IsFresh reports whether this server has never belonged to a cluster or promised an epoch, so that it may help to
// bootstrap a cluster (rule found-together).
func (d *Dir) IsFresh() bool {
	return d.Identity().ClusterID == [16]byte{} && d.meta.current.Accepted == 0 && d.meta.current.Config == 0
}

// BindCluster binds the directory to a cluster, durably and permanently.
func (d *Dir) BindCluster(id [16]byte) error {
	if d.failed != nil {
		return d.failed
	}
	if d.Identity().ClusterID == id {
		return nil
	}
	if d.Identity().ClusterID != [16]byte{} {
		return fmt.Errorf("%w: %x, not %x", ErrBound, d.Identity().ClusterID, id)
	}
	bound := d.Identity()
	bound.ClusterID = id
	return d.changeIdentity(bound)
}

func (d *Dir) changeIdentity(next Identity) error {
	if err := vfs.WriteFile(d.fs, d.path(IdentityFile), next.encode()); vfs.IsOutOfResources(err) {
		return fmt.Errorf("write identity: %w", err)
	} else if err != nil {
		d.failed = fmt.Errorf("%w: write identity: %w", ErrFailed, err)
		return d.failed
	}
	d.identity.Store(&next)
	return nil
}

// SetAcceptedEpoch durably promises the given leader to follow it in epoch e
// (rules two-copies-of-a-promise, one-promise-per-epoch). A promise may be repeated. It returns ErrPromised for an
// earlier epoch, or for another leader of the same epoch.
func (d *Dir) SetAcceptedEpoch(e zxid.Epoch, to zxid.ServerID) error {
	m := d.meta.current
	if e < m.Accepted || e == m.Accepted && to != m.PromisedTo {
		return fmt.Errorf("%w: epoch %d to server %d, not %d to %d", ErrPromised, m.Accepted, m.PromisedTo, e, to)
	}
	if e == m.Accepted {
		return d.meta.failed
	}
	m.Accepted, m.PromisedTo = e, to
	return d.writeMeta(m)
}

// MarkConfigCommitted durably notes that the configuration in record z is committed. It ignores a
// configuration that is older than the noted one.
func (d *Dir) MarkConfigCommitted(z zxid.Zxid) error {
	m := d.meta.current
	if z <= m.Config {
		return d.meta.failed
	}
	m.Config = z
	return d.writeMeta(m)
}

// IncrementBootCount counts a start of the server and returns its number, beginning with 1. It also clears Clean,
// because the directory is now in use.
func (d *Dir) IncrementBootCount() (uint64, error) {
	m := d.meta.current
	m.Boots++
	m.Clean = false
	return m.Boots, d.meta.write(m)
}

// SetCleanShutdown notes whether the server shut down cleanly. Call it last, after closing the log.
func (d *Dir) SetCleanShutdown(clean bool) error {
	m := d.meta.current
	if m.Clean == clean {
		return d.meta.failed
	}
	m.Clean = clean
	return d.writeMeta(m)
}

// Close closes and unlocks the directory.
func (d *Dir) Close() error {
	return errors.Join(d.meta.close(), (*d.lock.Load()).Close())
}
