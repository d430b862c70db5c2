package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	metaMagic = "ZKPRMETA"
	metaBytes = 52
	slotBytes = 4096
)

// Meta has the numbers that a server must never forget.
type Meta struct {
	Accepted   zxid.Epoch    // the highest epoch that this server has promised to follow
	PromisedTo zxid.ServerID // the leader of that epoch
	Boots      uint64        // how often the server has started
	Config     zxid.Zxid     // the newest configuration known to be committed (rule mark-committed-members)
	Clean      bool          // the last shutdown was clean
}

func encodeSlot(generation uint64, m Meta) []byte {
	le := binary.LittleEndian
	b := make([]byte, 0, slotBytes)
	b = append(b, metaMagic...)
	b = le.AppendUint64(b, generation)
	b = le.AppendUint32(b, uint32(m.Accepted))
	b = le.AppendUint32(b, uint32(m.PromisedTo))
	b = le.AppendUint64(b, m.Boots)
	b = le.AppendUint64(b, uint64(m.Config))
	var clean uint64
	if m.Clean {
		clean = 1
	}
	b = le.AppendUint64(b, clean)
	b = le.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return b[:slotBytes]
}

func decodeSlot(b []byte) (generation uint64, m Meta, ok bool) {
	le := binary.LittleEndian
	const sum = metaBytes - 4
	if len(b) < metaBytes || string(b[:8]) != metaMagic || crc32.Checksum(b[:sum], castagnoli) != le.Uint32(b[sum:]) {
		return 0, Meta{}, false
	}
	return le.Uint64(b[8:]), Meta{
		Accepted:   zxid.Epoch(le.Uint32(b[16:])),
		PromisedTo: zxid.ServerID(le.Uint32(b[20:])),
		Boots:      le.Uint64(b[24:]),
		Config:     zxid.Zxid(le.Uint64(b[32:])),
		Clean:      le.Uint64(b[40:]) != 0,
	}, true
}

// metaFile is the open meta file.
type metaFile struct {
	f          vfs.File
	generation uint64
	written    atomic.Uint64 // the generation that both slots have; other goroutines may read it
	next       int64         // the slot to write first; if only one slot is valid, this is the other one
	current    Meta
	failed     error
}

// load reads both slots, and uses the newer one. The result 'found' is false if neither slot is valid. The result
// 'inSync' is false if one slot is older than the other, or damaged.
func (m *metaFile) load() (found, inSync bool, err error) {
	best := int64(-1)
	inSync = true
	for slot := range int64(2) {
		b := make([]byte, metaBytes)
		if n, err := m.f.ReadAt(b, slot*slotBytes); n < len(b) && !errors.Is(err, io.EOF) {
			return false, false, err
		}
		generation, meta, ok := decodeSlot(b)
		inSync = inSync && ok && (slot == 0 || generation == m.generation)
		if ok && (best < 0 || generation > m.generation) {
			best, m.generation, m.current = slot, generation, meta
		}
	}
	if best < 0 {
		return false, false, nil
	}
	m.next = 1 - best
	return true, inSync, nil
}

// write writes meta to both slots. If the disk lacks space, it can be repeated. After another failure it
// never writes again (rule failed-sync-is-final).
func (m *metaFile) write(meta Meta) error {
	if m.failed != nil {
		return m.failed
	}
	b := encodeSlot(m.generation+1, meta)
	for _, slot := range [2]int64{m.next, 1 - m.next} {
		_, err := m.f.WriteAt(b, slot*slotBytes)
		if err == nil {
			err = m.f.Sync()
		}
		if vfs.IsOutOfResources(err) {
			m.next = slot // the other slot is valid, so a retry must write this one first
			return fmt.Errorf("write meta: %w", err)
		}
		if err != nil {
			m.failed = fmt.Errorf("%w: %w", ErrFailed, err)
			return m.failed
		}
	}
	m.generation++
	m.written.Store(m.generation)
	m.current = meta
	return nil
}

func (m *metaFile) close() error {
	if m.failed == nil {
		m.failed = errors.New("the data directory is closed")
	}
	return m.f.Close()
}
