// Package snapshot reads and writes snapshot files; the caller defines their content. A file is
// named "snapshot.<16 hex digits of its zxid>" and is little-endian:
//
//	header   magic, version, length; cluster id, zxid, chain, spans, meta; crc32c
//	blocks   length u32 | crc32c u32 | that many bytes of one S2 stream
//	trailer  0 u32 | blocks u32 | file length u64 | body length u64 | body crc32c u32 | crc32c u32
//
// A block's checksum covers its number and its compressed bytes, so damage is detected before decoding.
//
// A file with its final name is durable and has been verified (rule keep-good-snapshots): Commit and Install write a
// temporary file, fsync it, read it back, rename it and fsync the directory. If the rename or an earlier step fails, the
// directory is unchanged, except that the temporary file may remain. RemoveTemporary removes it at the next start.
package snapshot
