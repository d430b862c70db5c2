package peerlogin

import (
	"bytes"
	"fmt"
	"io"

	"github.com/zabkeeper/zabkeeper/wire"
)

// record is ZooKeeper's QuorumAuthPacket: magic | i32 status | i32 length | token, big-endian.
type record struct {
	status int32
	token  []byte
}

// magic is the prefix of every record. No other message between servers, in ZooKeeper's protocol or ours, begins with
// it.
const magic = "\x5f\x24\x35\x01\x35\x01\xed\xcc"

// The statuses of a record.
const (
	inProgress = 0
	succeeded  = 1
	failed     = -1
)

// tokenBytesMax is the limit of RFC 2831.
const tokenBytesMax = 4096

// Begins reports whether these bytes begin a record of a login. It needs eight of them.
func Begins(first []byte) bool { return bytes.HasPrefix(first, []byte(magic)) }

// writeRecord sends a nil token as an empty one, because ZooKeeper fails on null.
func writeRecord(to io.Writer, status int32, token []byte) error {
	head := wire.AppendInt([]byte(magic), status)
	head = wire.AppendInt(head, int32(len(token)))
	_, err := to.Write(append(head, token...))
	return err
}

// readRecord reads one record, and no byte beyond it.
func readRecord(from io.Reader) (record, error) {
	var head [len(magic) + 4 + 4]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return record{}, err
	}
	r := wire.NewReader(head[len(magic):])
	status, size := r.Int(), r.Int()
	if !Begins(head[:]) || size < -1 || size > tokenBytesMax {
		return record{}, fmt.Errorf("%w: the other side sent something that is not a part of a login", ErrLogin)
	}
	token := make([]byte, max(size, 0)) // -1 stands for null
	_, err := io.ReadFull(from, token)
	return record{status: status, token: token}, err
}
