package usage

import "sync/atomic"

// These constants say what encryption adds to the memory of a connection. The buffer for TLS records grows to fit the
// longest record, and never shrinks.
const (
	TLSIdleBytes        = 14 << 10
	TLSRecordBytes      = 40 << 10 // added once the client has sent a record that is not short
	tlsShortRecordBytes = 2 << 10
)

// TLSBuffers counts what encryption adds to the memory of all connections.
type TLSBuffers struct{ bytes atomic.Int64 }

// InUse reports whether any connection is encrypted.
func (t *TLSBuffers) InUse() bool { return t.bytes.Load() > 0 }

// ExcessBytes returns how many bytes of the TLS buffers do not fit into the total memory, after the parts have taken their
// share of it. A total of 0 means no limit. Only the excess counts toward the sessions' memory, so the limit of that
// part admits as many sessions with TLS as without, unless the server runs short of memory
// (design note "An upgrade keeps the default limits").
func (t *TLSBuffers) ExcessBytes(total int64, withoutTLS [Parts]Usage) int64 {
	if total == 0 {
		return 0
	}
	for _, u := range withoutTLS {
		total -= u.Bytes
	}
	return max(t.bytes.Load()-max(total, 0), 0)
}

// TLSShare is one connection's part of TLSBuffers. Only the goroutine that steps the connection changes it.
type TLSShare struct{ bytes atomic.Int64 }

// Bytes returns the share; 0 without TLS.
func (s *TLSShare) Bytes() int64 { return s.bytes.Load() }

// Set changes the share.
func (s *TLSShare) Set(all *TLSBuffers, bytes int64) {
	if before := s.bytes.Load(); bytes != before {
		s.bytes.Store(bytes)
		all.bytes.Add(bytes - before)
	}
}

// GrowForLongRecord notes that a record of n bytes was read.
func (s *TLSShare) GrowForLongRecord(all *TLSBuffers, n int) {
	if n > tlsShortRecordBytes && s.Bytes() > 0 {
		s.Set(all, TLSIdleBytes+TLSRecordBytes)
	}
}

// RecordReader is a socket for which one read can return many TLS records.
type RecordReader interface {
	// LongestRecord returns the length of the longest record so far.
	LongestRecord() int
}
