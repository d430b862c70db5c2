package migration

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// packet encodes a packet of the protocol between ZooKeeper servers.
func packet(kind int32, zxid int64, data []byte) []byte {
	b := wire.AppendLong(wire.AppendInt(nil, kind), zxid)
	return wire.AppendInt(wire.AppendBuffer(b, data), -1)
}

// The kinds of packets that a leader sends here.
const commit, inform, diff, truncate, snap, leaderInfo = 4, 8, 13, 14, 15, 17

// deletion is a transaction that deletes path.
func deletion(zxid int64, path string) []byte {
	return packet(inform, zxid, wire.AppendString(header(zxid, wire.OpDelete), path))
}

func header(zxid int64, op wire.OpCode) []byte {
	b := wire.AppendInt(wire.AppendLong(nil, 1), 1)
	return wire.AppendInt(wire.AppendLong(wire.AppendLong(b, zxid), 0), int32(op))
}

// feedFrom returns what a feed writes, and why it ends. Each time it connects, the leader sends the next list of packets.
func feedFrom(t *testing.T, connections ...[][]byte) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	dialer := func(context.Context, string, string) (net.Conn, error) {
		if len(connections) == 0 {
			cancel()
			return nil, errors.New("no further connection")
		}
		sent := packet(leaderInfo, 1<<32, wire.AppendInt(nil, 0x10000))
		for _, p := range connections[0] {
			sent = append(sent, p...)
		}
		connections = connections[1:]
		ours, theirs := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, theirs) }()
		go func() { _, _ = theirs.Write(append(sent, packet(commit, 0, nil)...)) }() // an invalid commit ends the connection
		return ours, nil
	}
	var out bytes.Buffer
	l := &learner.Learner{Leaders: []string{"leader"}, Timeout: time.Minute, Dialer: dialer}
	err := NewFeed(&out).Follow(ctx, l, func(error) {})
	return out.String(), err
}

// TestFeedEnds checks that a feed ends instead of skipping a transaction, and that it writes none twice.
func TestFeedEnds(t *testing.T) {
	const one, two, three = 1<<32 | 1, 1<<32 | 2, 1<<32 | 3
	begin := [][]byte{packet(diff, 0, nil), deletion(one, "/1"), deletion(two, "/2")}
	for _, test := range []struct {
		name, why, paths string
		connections      [][][]byte
	}{
		{"unknown transaction", "transaction 0x100000003 ", "12", [][][]byte{append(begin[:3:3], packet(inform, three, header(three, 77)))}},
		{"disconnected for too long", errGap.Error(), "12", [][][]byte{begin, {packet(snap, three, nil)}}},
		{"transactions sent again", errGap.Error(), "123", [][][]byte{begin,
			{packet(truncate, one, nil), deletion(two, "/2"), deletion(three, "/3")}, {packet(snap, three, nil)}}},
	} {
		out, err := feedFrom(t, test.connections...)
		if err == nil || !strings.Contains(err.Error(), test.why) {
			t.Errorf("%s: got %v", test.name, err)
		}
		paths := ""
		for line := range strings.Lines(out) {
			_, path, _ := strings.Cut(line, `"path":"/`)
			paths += path[:1]
		}
		if paths != test.paths {
			t.Errorf("%s: got changes of %s, want %s", test.name, paths, test.paths)
		}
	}
}
