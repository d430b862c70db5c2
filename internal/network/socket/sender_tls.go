package socket

import (
	"cmp"
	"net"
)

// tryBytesMax is the most that Try encrypts. The caller of Try may be the event loop, or a goroutine that serves many
// connections. So longer output is left to the connection's own goroutine, which can run on any CPU.
const tryBytesMax = 16 << 10

// tryEncrypted is Try with TLS. Encryption cannot be undone, so b is encrypted completely or not at
// all. It counts as unsent until the socket has taken its last record.
func (s *Sender) tryEncrypted(b []byte) (int, error) {
	if len(b) > tryBytesMax || s.encrypted > 0 || !s.records.hold() {
		return 0, nil
	}
	_, err := s.nc.Write(b)
	all, sendErr := s.records.release()
	if err != nil || sendErr != nil {
		return 0, cmp.Or(err, sendErr)
	}
	if !all {
		s.encrypted = len(b)
		return 0, nil
	}
	return len(b), nil
}

// sendEncrypted is Send with TLS.
func (s *Sender) sendEncrypted(pieces net.Buffers) error {
	if len(pieces) > 1 {
		s.records.cork()
	}
	var err error
	for _, piece := range pieces {
		done := min(s.encrypted, len(piece))
		s.encrypted -= done
		if done < len(piece) && err == nil {
			_, err = s.nc.Write(piece[done:])
		}
	}
	return cmp.Or(err, s.records.uncork())
}
