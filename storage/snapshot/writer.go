package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// windowBytes is the size of the pieces that are compressed together.
const windowBytes = 256 << 10

// Writer writes a snapshot. End it with Commit or Abort. A caller that works in small steps replaces Commit with three
// calls: first Finish, then VerifyNextChunk until it returns true, and then Install.
type Writer struct {
	fs        vfs.FS
	dir       string
	name      string
	temp      string
	blocks    blockWriter
	encoder   *s2.Writer
	bodyBytes int64
	bodySum   uint32
	err       error   // the first error, which all later calls return
	readBack  *Reader // reads the finished file back, for VerifyNextChunk
	checkBuf  []byte
	reserved  bool // the file may be longer than its content
}

// Create begins a snapshot as of h.Zxid in dir.
func Create(fsys vfs.FS, dir string, h Header) (*Writer, error) {
	encoded, err := h.encode()
	if err != nil {
		return nil, err
	}
	name := Name(h.Zxid)
	w := &Writer{fs: fsys, dir: dir, name: name, temp: path.Join(dir, name+tempSuffix)}
	f, err := fsys.Create(w.temp)
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	w.blocks = blockWriter{f: f}
	// Use S2, which takes a third of the time of zstd's fastest level, because clients' reads and writes need the CPU
	// too.
	w.encoder = s2.NewWriter(&w.blocks, s2.WriterConcurrency(1), s2.WriterBlockSize(windowBytes))
	if err := w.blocks.writeWithPeriodicSync(encoded); err != nil {
		return nil, errors.Join(err, w.Abort())
	}
	return w, nil
}

// Preallocate allocates space for the file. Finish gives back what was not needed. After a failure, the Writer remains usable.
func (w *Writer) Preallocate(size int64) error {
	b := &w.blocks
	w.reserved = true
	err := b.f.Preallocate(size)
	if err != nil {
		err = errors.Join(err, b.f.Truncate(b.off)) // ext4 keeps the part that it could allocate
	}
	return err
}

// Write appends to the body.
func (w *Writer) Write(p []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	n, err := w.encoder.Write(p)
	w.bodyBytes += int64(n)
	w.bodySum = crc32.Update(w.bodySum, castagnoli, p[:n])
	w.err = err
	return n, err
}

// Commit finishes the file, reads it back, and durably gives it its name. If it fails before the rename, it removes the
// file.
func (w *Writer) Commit() (Info, error) {
	err := w.Finish()
	for done := false; err == nil && !done; {
		done, err = w.VerifyNextChunk()
	}
	if err != nil {
		return Info{}, err
	}
	return w.Install()
}

// Finish completes the file and fsyncs it.
func (w *Writer) Finish() error {
	if w.err == nil {
		w.err = w.writeTrailerAndSync()
	}
	if w.err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", w.name, w.err), w.Abort())
	}
	f := w.blocks.f
	w.blocks.f = nil
	err := f.Close()
	if err == nil {
		w.readBack, err = open(w.fs, w.temp, w.name)
	}
	if err != nil {
		return errors.Join(err, w.fs.Remove(w.temp))
	}
	w.checkBuf = make([]byte, blockBytes)
	return nil
}

// VerifyNextChunk reads back the next piece of the file. It returns true once the whole file has been verified.
func (w *Writer) VerifyNextChunk() (done bool, err error) {
	_, err = w.readBack.Read(w.checkBuf)
	if err == nil {
		return false, nil
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if err = errors.Join(err, w.readBack.Close()); err != nil {
		err = errors.Join(err, w.fs.Remove(w.temp))
	}
	return err == nil, err
}

// Install durably gives the verified file its name.
func (w *Writer) Install() (Info, error) {
	return install(w.fs, w.dir, w.temp, w.name, w.readBack.blocks.size)
}

func (w *Writer) writeTrailerAndSync() error {
	if err := w.encoder.Close(); err != nil {
		return err
	}
	b := &w.blocks
	if err := b.flush(); err != nil {
		return err
	}
	t := trailer{b.count, b.off + trailerBytes, w.bodyBytes, w.bodySum}
	if err := b.writeWithPeriodicSync(t.encode()); err != nil {
		return err
	}
	if w.reserved {
		if err := b.f.Truncate(b.off); err != nil {
			return err
		}
	}
	return b.f.Sync()
}

// Abort removes the file. It does nothing after Finish. No data is lost, because the server relies on a snapshot only
// once it has its final name.
func (w *Writer) Abort() error {
	if w.blocks.f == nil {
		return nil
	}
	err := errors.Join(w.blocks.f.Close(), w.fs.Remove(w.temp))
	w.blocks.f = nil
	if w.err == nil {
		w.err = errors.New("the snapshot was aborted")
	}
	return err
}

// install gives a verified and fsynced temporary file its final name. If that replaces a file, nothing is lost, because
// the old file has the same zxid, and so the same state.
func install(fsys vfs.FS, dir, temp, name string, size int64) (Info, error) {
	z, _ := ParseName(name)
	err := fsys.Rename(temp, path.Join(dir, name))
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		return Info{}, fmt.Errorf("install %s: %w", name, err)
	}
	return Info{Name: name, Zxid: z, Bytes: size}, nil
}

// blockWriter splits the compressed stream into blocks with checksums.
type blockWriter struct {
	f      vfs.File
	off    int64
	synced int64 // fsynced up to this offset
	count  uint32
	buf    []byte // a block's header and content
}

// syncEvery is how much is written between two fsyncs. An fsync of the log must wait for data that the
// disk got earlier, so fsyncing a whole snapshot at its end would delay all writes.
const syncEvery = 1 << 20

func (b *blockWriter) Write(p []byte) (int, error) {
	written := len(p)
	for len(p) > 0 {
		if len(b.buf) == 0 {
			b.buf = append(b.buf, make([]byte, blockHeader)...)
		}
		n := min(len(p), blockHeader+blockBytes-len(b.buf))
		b.buf = append(b.buf, p[:n]...)
		p = p[n:]
		if len(b.buf) == blockHeader+blockBytes {
			if err := b.flush(); err != nil {
				return 0, err
			}
		}
	}
	return written, nil
}

func (b *blockWriter) flush() error {
	if len(b.buf) == 0 {
		return nil
	}
	content := b.buf[blockHeader:]
	binary.LittleEndian.PutUint32(b.buf, uint32(len(content)))
	binary.LittleEndian.PutUint32(b.buf[4:], blockChecksum(b.count, content))
	err := b.writeWithPeriodicSync(b.buf)
	b.buf = b.buf[:0]
	b.count++
	return err
}

func (b *blockWriter) writeWithPeriodicSync(p []byte) error {
	_, err := b.f.WriteAt(p, b.off)
	b.off += int64(len(p))
	if err == nil && b.off-b.synced >= syncEvery {
		err = b.f.Sync()
		b.synced = b.off
	}
	return err
}
