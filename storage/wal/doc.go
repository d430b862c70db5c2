// Package wal implements the write-ahead log: records in order, in segment files.
//
// A segment "log.<16 hex digits>" is named after its base, the zxid before its first record, so it can be prepared
// before its first record exists. It begins with a header of one sector, followed by frames. A frame is a header and
// complete records:
//
//	magic u32 | crc32c u32 | generation u64 | durable u64 | length u32 | count u32 | committed u64 | records
//
// The CRC covers the rest of the header and the offset of the frame, which is not stored, so a misdirected write is
// detected. The highest bit of the field 'length' says that the records are compressed into an S2 block, as most are,
// because the records of a batch resemble each other. The block has no checksum of its own. Each record has a CRC and a
// chain hash, and the field 'count' says how many records there are, so damage to a block is detected after
// decompression. A frame has up to 64 KiB of records before compression, or a single longer one that is never
// compressed. That bounds how much a reader decompresses at a time.
//
// The field 'durable' is the offset up to which the segment was known to be durable when the frame was written. The
// field 'committed' is the zxid of a record that was known to be committed by then, so that a restarted server can
// apply the records up to that one without waiting for a leader. When the log is idle, it writes a frame without
// records (a seal), which stores these two values. Every new segment has a new generation, so old frames in a recycled
// file are never mistaken for content.
//
// # What is durable when
//
// Append writes, and Sync makes the records durable. The log begins a new segment only after a
// Sync, and the new segment's name is durable before it gets a record. So only the newest segment
// can have an uncertain tail. TruncateAfter, ResetTo and TrimThrough are durable when they return;
// after a crash during one of them, Open finds the state before or after it, or, for TruncateAfter
// and TrimThrough, an intermediate state without gaps. After a failed write or fsync, every further
// change fails with ErrFailed (rule failed-sync-is-final). The process must then end, and the next
// Open copies everything that was not known to be durable into a new file before using it.
//
// A seal that SealWithoutFsync has written is part of the uncertain tail, like the batch that follows it. No frame records it
// as durable before an fsync has covered it, so a power cut that loses it leaves at most a torn tail.
//
// # Recovery
//
// Open reads the whole log up to the first invalid frame of the newest segment. If a later frame
// says that this offset was durable, the log is corrupt: Open fails and changes nothing. Otherwise
// the invalid frame is the tail of a write that was never acknowledged, and Open removes and
// reports it. In an older segment, or after a clean shutdown, every invalid frame is corruption.
//
// While the log is open, Read and Scrub note the segments that they find damaged. The caller removes
// them with RollIfDamaged and TrimThrough, once it has a snapshot with their records.
//
// # Concurrency
//
// Only one goroutine may call the methods that change the log: Append, Sync, WriteSeal, SealWithoutFsync, PreallocateNextSegment,
// TruncateAfter, ResetTo, TrimThrough, RollIfDamaged, IsActiveSegmentUnlinked, RecreateActiveSegment, BindCluster, Close. All
// other methods are safe for concurrent use.
package wal
