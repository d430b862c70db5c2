package peer

import (
	"bytes"
	"encoding/hex"
	"errors"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmihailenco/msgpack/v5"
	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func randomZxid(t *rapid.T, name string) zxid.Zxid {
	return zxid.New(zxid.Epoch(rapid.Uint32Max(uint32(zxid.EpochMax)).Draw(t, name+" epoch")), rapid.Uint32().Draw(t, name+" counter"))
}

var knownKinds = func() (k []zab.Kind) {
	for i := range 256 {
		if layoutOf(zab.Kind(i)).known {
			k = append(k, zab.Kind(i))
		}
	}
	return k
}()

// randomMessage fills exactly the fields that the kind carries.
func randomMessage(t *rapid.T) zab.Message {
	m := zab.Message{Kind: rapid.SampledFrom(knownKinds).Draw(t, "kind"), Epoch: randomZxid(t, "leader").Epoch()}
	if m.Kind < zab.PassThrough && m.Kind != zab.Proposal {
		m.Zxid = randomZxid(t, "zxid")
	}
	long := []byte(nil)
	if p := rapid.SliceOfN(rapid.Byte(), 0, 100).Draw(t, "bytes"); len(p) > 0 {
		long = bytes.Repeat(p, rapid.SampledFrom([]int{1, 1, 1, 300}).Draw(t, "repeat"))
	}
	switch l := layoutOf(m.Kind); {
	case long == nil || l.second == noContent:
	case l.second == config:
		m.Config = long
	case l.second == payload:
		m.Payload = long
	case l.second == runs:
		at := rapid.IntRange(0, len(long)-1).Draw(t, "cut")
		if at > 0 {
			m.Runs = append(m.Runs, long[:at])
		}
		m.Runs = append(m.Runs, long[at:])
	}
	for _, f := range layoutOf(m.Kind).fields {
		switch f {
		case fieldPrev:
			m.Prev = randomZxid(t, "prev")
		case fieldCommit:
			m.Commit = randomZxid(t, "commit")
		case fieldChain:
			m.Chain = rapid.Uint64().Draw(t, "chain")
		case fieldBase:
			m.Base = randomZxid(t, "base")
		case fieldAccepted:
			m.Accepted = randomZxid(t, "accepted").Epoch()
		case fieldVote:
			m.Vote = rapid.Bool().Draw(t, "vote")
		case fieldBlank:
			m.Blank = rapid.Bool().Draw(t, "blank")
		case fieldFormat:
			m.Format = rapid.Uint8().Draw(t, "format")
		case fieldSeq:
			m.Seq = rapid.Uint64().Draw(t, "seq")
		case fieldTime:
			m.Time = clock.Millis(rapid.Int64().Draw(t, "time"))
		case fieldTable:
			m.Table = rapid.Uint64().Draw(t, "table")
		case fieldConfigZxid:
			m.ConfigZxid = randomZxid(t, "config zxid")
		case fieldSpans:
			for range rapid.IntRange(0, 20).Draw(t, "spans") {
				z := randomZxid(t, "span")
				m.Spans = append(m.Spans, record.Span{Epoch: z.Epoch(), Last: z.Counter()})
			}
		}
	}
	return m
}

// joined returns m as it arrives: with its runs in one piece.
func joined(m zab.Message) zab.Message {
	if len(m.Runs) > 0 {
		m.Runs = [][]byte{bytes.Join(m.Runs, nil)}
	}
	return m
}

func decodeAll(t testing.TB, p []byte, from zxid.ServerID) []zab.Message {
	t.Helper()
	var got []zab.Message
	if err := DecodeMessages(p, from, func(m *zab.Message) error { got = append(got, *m); return nil }); err != nil {
		t.Fatalf("DecodeMessages: %v", err)
	}
	return got
}

func TestMessagesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p []byte
		var want []zab.Message
		w := newFrameWriter()
		for range rapid.IntRange(1, 5).Draw(t, "messages") {
			m := randomMessage(t)
			p = AppendMessage(p, 7, &m)
			w.add(7, &m)
			want = append(want, joined(m))
		}
		var frame bytes.Buffer
		if err := w.send(func(pieces net.Buffers) error { _, err := pieces.WriteTo(&frame); return err }); err != nil {
			t.Fatalf("send: %v", err)
		}
		// frameWriter and AppendMessage must produce the same bytes.
		if !bytes.Equal(frame.Bytes(), appendFrame(nil, p)) {
			t.Fatalf("frameWriter and AppendMessage differ")
		}
		got := []zab.Message{}
		if err := DecodeMessages(p, 7, func(m *zab.Message) error { got = append(got, *m); return nil }); err != nil {
			t.Fatalf("DecodeMessages: %v", err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

// TestWireFormat fixes the bytes that other versions must be able to read.
func TestWireFormat(t *testing.T) {
	raw := record.Append(nil, 0, zxid.New(3, 9), record.Transaction, nil)
	run := "c418" + hex.EncodeToString(raw)
	tests := []struct {
		name string
		m    zab.Message
		want string
	}{
		{"proposal", zab.Message{Kind: zab.Proposal, Epoch: 4, Prev: zxid.New(3, 8), Commit: 5, Runs: [][]byte{raw}},
			"98" + "08" + run + "03" + "09" + "02" + "04" + "cf0000000300000008" + "05"},
		{"empty proposal", zab.Message{Kind: zab.Proposal, Epoch: 4, Prev: 6, Commit: 5, Chain: 7},
			"99" + "08" + "c400" + "00" + "00" + "02" + "04" + "06" + "05" + "07"},
		{"acknowledge", zab.Message{Kind: zab.Acknowledge, Epoch: 4, Zxid: zxid.New(3, 9)}, "96" + "09" + "c0" + "03" + "09" + "02" + "04"},
		{"commit", zab.Message{Kind: zab.Commit, Epoch: 4, Zxid: zxid.New(4, 1)}, "96" + "0a" + "c0" + "04" + "01" + "02" + "04"},
		{"up to date", zab.Message{Kind: zab.UpToDate, Epoch: 4}, "96" + "0b" + "c0" + "00" + "00" + "02" + "04"},
		{"request", zab.Message{Kind: zab.PassThrough, Epoch: 4, Payload: []byte("ab")}, "97" + "40" + "c4026162" + "04" + "00" + "02" + "04" + "00"},
	}
	for _, test := range tests {
		if got := hex.EncodeToString(AppendMessage(nil, 2, &test.m)); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
	m := election.Message{Kind: election.Coordinator, From: 3, Last: zxid.New(5, 6), Round: 7, Role: election.Leading, Leader: 3, LeaderEpoch: 4,
		Live: true, Heard: []zxid.ServerID{1, 2}}
	if got, want := hex.EncodeToString(appendElection(nil, &m)), "9a"+"06"+"03"+"05"+"06"+"07"+"02"+"03"+"04"+"02"+"920102"; got != want {
		t.Errorf("coordinator: got %s, want %s", got, want)
	}
}

func TestElectionRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := func(name string) bool { return rapid.Bool().Draw(t, name) }
		want := election.Message{Kind: election.Kind(rapid.IntRange(1, 7).Draw(t, "kind")), From: zxid.ServerID(rapid.Uint32().Draw(t, "from")),
			Last: randomZxid(t, "last"), Round: rapid.Uint64().Draw(t, "round"), Role: election.Role(rapid.IntRange(0, 3).Draw(t, "role")),
			Leader: zxid.ServerID(rapid.Uint32().Draw(t, "leader")), LeaderEpoch: randomZxid(t, "leader").Epoch(), Established: b("established"),
			Live: b("live"), Eligible: b("eligible"), Connected: b("connected"), Blank: b("blank")}
		for range rapid.IntRange(0, 9).Draw(t, "heard") {
			want.Heard = append(want.Heard, zxid.ServerID(rapid.Uint32().Draw(t, "id")))
		}
		var got election.Message
		err := decodeElection(appendElection(nil, &want), func(m *election.Message) error { got = *m; return nil })
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestHelloRoundTrip(t *testing.T) {
	want := Hello{Version: protocolVersion, Cluster: [16]byte{1, 2}, Server: 3, Incarnation: zab.Incarnation{4}, Boot: 5, TableHash: 1 << 60,
		TableText: "1 a 2 3 4\n", port: portLeader, refusal: "no", refusalCode: "code", elements: helloElements, Release: "0.17.0"}
	got, err := decodeHello(appendHello(nil, &want))
	if err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	other := want
	other.Version = 9
	if got, err := decodeHello(appendHello(nil, &other)); !errors.Is(err, ErrHello) || got.Version != 9 {
		t.Errorf("version 9: got %d, %v, want ErrHello", got.Version, err)
	}
	if _, err := decodeHello([]byte{0x92, 1, 1}); !errors.Is(err, ErrHello) {
		t.Errorf("wrong magic: got %v, want ErrHello", err)
	}
}

// TestHelloOfFormat1 has the bytes that version 0.1.0 sent. They must decode, so that its servers can be refused with the reason.
func TestHelloOfFormat1(t *testing.T) {
	b, err := hex.DecodeString("9bce5a41424b01c4100102000000000000000000000000000002c410040000000000000000000000000000000507c40b32203132372e302e302e3102" +
		"c400c4227365727665722e323d3132372e302e302e313a313a323a7061727469636970616e74")
	require.NoError(t, err)
	h, err := decodeHello(b)
	if err != nil || h.Server != 2 || h.Boot == 0 || h.Progress != 0 {
		t.Fatalf("got %+v, %v", h, err)
	}
	_, err = new(Transport).checkHello(&h, portLeader, 0)
	require.ErrorIs(t, err, ErrVersion)
}

// TestHelloBytes: earlier versions must understand a hello, so only new elements at the end may change this.
func TestHelloBytes(t *testing.T) {
	h := Hello{Version: protocolVersion, Cluster: [16]byte{1, 2}, Server: 3, Incarnation: zab.Incarnation{4}, Boot: 5, TableHash: 6,
		TableText: "t", ServerLine: "r", Proof: "p", port: portLeader, refusal: "no", Release: "v", Protections: 3, refusalCode: "c"}
	want := "dc0013" + "ce5a41424b" + "01" + "c4100102" + strings.Repeat("00", 14) + "03" + "c41004" + strings.Repeat("00", 15) + "05" + "06" +
		"c40174" + "02" + "c4026e6f" + "c40172" + "c40170" + "00000000" + "c40176" + "03" + "c40163"
	if got := hex.EncodeToString(appendHello(nil, &h)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestLaterVersions: messages with more elements, and of unknown kinds.
func TestLaterVersions(t *testing.T) {
	var b bytes.Buffer
	e := msgpack.NewEncoder(&b)
	extra := map[string]any{"a": []any{1, -1, "x", nil, 1.5, []byte{1}, map[string]int{"k": 1}}}
	for _, v := range [][]any{{int(zab.Commit), nil, 1, 2, 7, 1, extra, extra}, {77777, extra}, {40, extra, 1, 2}, {int(zab.Commit), nil, 1, 3, 7, 1}} {
		require.NoError(t, e.Encode(v))
	}
	var got []zxid.Zxid
	err := DecodeMessages(b.Bytes(), 7, func(m *zab.Message) error { got = append(got, m.Zxid); return nil })
	if want := []zxid.Zxid{zxid.New(1, 2), zxid.New(1, 3)}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestMalformedMessages(t *testing.T) {
	commit := AppendMessage(nil, 7, &zab.Message{Kind: zab.Commit, Zxid: 5})
	tests := []struct {
		name string
		p    []byte
		want error
	}{
		{"not an array", []byte{5}, ErrMalformed},
		{"array longer than the bytes", []byte{0xdd, 0xff, 0xff, 0xff, 0xff, 10}, ErrMalformed},
		{"nil array", []byte{0xc0}, ErrMalformed},
		{"too few elements", []byte{0x92, 10, 0xc0}, ErrMalformed},
		{"bytes longer than the frame", append([]byte{0x96, 10, 0xc6, 0x7f, 0xff, 0xff, 0xff}, make([]byte, 20)...), ErrMalformed},
		{"bytes where none belong", []byte{0x96, 10, 0xc4, 1, 1, 1, 1, 7, 1}, ErrMalformed},
		{"wrong originator", []byte{0x96, 10, 0xc0, 1, 1, 8, 1}, ErrMalformed},
		{"negative number", []byte{0x96, 10, 0xc0, 1, 0xff, 7, 1}, ErrMalformed},
		{"epoch of 32 bits", []byte{0x96, 10, 0xc0, 0xce, 0x80, 0, 0, 0, 1, 7, 1}, ErrMalformed},
		{"odd epoch vector", []byte{0x98, 6, 0xc0, 1, 1, 7, 1, 0, 0x91, 1}, ErrMalformed},
		{"cut", commit[:len(commit)-1], ErrMalformed},
		{"nested without end", append([]byte{0x92, 40}, bytes.Repeat([]byte{0x91}, 1<<20)...), ErrMalformed},
		{"too many messages", bytes.Repeat(commit, MessagesPerFrameMax+1), ErrTooLong},
	}
	for _, test := range tests {
		if err := DecodeMessages(test.p, 7, func(*zab.Message) error { return nil }); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}

func TestDecodedBytesAliasTheFrame(t *testing.T) {
	m := zab.Message{Kind: zab.Proposal, Runs: [][]byte{[]byte("records")}}
	p := AppendMessage(nil, 1, &m)
	got := decodeAll(t, p, 1)[0].Runs[0]
	at := bytes.Index(p, []byte("records"))
	if p[at] = 'R'; string(got) != "Records" {
		t.Errorf("got %q, want it to alias the frame", got)
	}
}

func TestEncodingDoesNotAllocate(t *testing.T) {
	m := zab.Message{Kind: zab.Proposal, Epoch: 3, Prev: 9, Commit: 8, Runs: [][]byte{make([]byte, 200)}}
	w := newFrameWriter()
	w.add(1, &m)
	w.reset()
	if n := testing.AllocsPerRun(100, func() { w.add(1, &m); w.reset() }); n > 0 {
		t.Errorf("a proposal: got %v allocations, want 0", n)
	}
}

// allocationCeiling is the memory that decoding a payload may allocate: a message of seven bytes becomes a
// structure of about 300.
func allocationCeiling(p []byte) uint64 { return 64<<10 + 64*uint64(len(p)) }

func FuzzDecodeMessages(f *testing.F) {
	for _, k := range knownKinds {
		m := zab.Message{Kind: k, Spans: []record.Span{{Epoch: 1, Last: 2}}, Runs: [][]byte{make([]byte, 30)}, Payload: []byte("p"), Config: []byte("c")}
		f.Add(AppendMessage(nil, 7, &m))
	}
	f.Add([]byte{0xdd, 0x00, 0xff, 0xff, 0xff, 10})
	f.Fuzz(func(t *testing.T, p []byte) {
		var got []zab.Message
		n := allocation.Bytes(func() {
			_ = DecodeMessages(p, 7, func(m *zab.Message) error { got = append(got, *m); return nil })
		})
		if n > 4*allocationCeiling(p) { // includes the growth of got
			t.Fatalf("%d bytes allocated for a payload of %d", n, len(p))
		}
		for i := range got {
			again := decodeAll(t, AppendMessage(nil, 7, &got[i]), 7)
			if !reflect.DeepEqual(again[0], got[i]) {
				t.Fatalf("got %+v, want %+v", again[0], got[i])
			}
		}
	})
}

func FuzzDecodeElection(f *testing.F) {
	f.Add(appendElection(nil, &election.Message{Kind: election.Heartbeat, From: 1, Heard: []zxid.ServerID{2, 3}}))
	f.Add([]byte{0x9a, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0xdd, 0x7f, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, p []byte) {
		n := allocation.Bytes(func() { _ = decodeElection(p, func(*election.Message) error { return nil }) })
		if n > allocationCeiling(p) {
			t.Fatalf("%d bytes allocated for a payload of %d", n, len(p))
		}
	})
}

func FuzzDecodeHello(f *testing.F) {
	f.Add(appendHello(nil, &Hello{Version: protocolVersion, TableText: "text"}))
	f.Fuzz(func(t *testing.T, p []byte) {
		n := allocation.Bytes(func() { _, _ = decodeHello(p) })
		if n > allocationCeiling(p) {
			t.Fatalf("%d bytes allocated for a hello of %d", n, len(p))
		}
	})
}

// FuzzFrames decodes an arbitrary stream. Only complete frames with the right checksum may come out.
func FuzzFrames(f *testing.F) {
	f.Add(appendFrame(appendFrame(nil, []byte("one")), []byte("two")))
	f.Add([]byte{0x01, 0x3f, 0xff, 0xff, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, stream []byte) {
		var out []byte
		n := allocation.Bytes(func() {
			r := newFrameReader(bytes.NewReader(stream), FrameBytesMax)
			for {
				p, err := r.next()
				if err != nil {
					return
				}
				out = appendFrame(out, p)
			}
		})
		if limit := 4<<20 + 8*uint64(len(stream)); n > limit {
			t.Fatalf("%d bytes allocated for a stream of %d", n, len(stream))
		}
		if !bytes.HasPrefix(stream, out) {
			t.Fatalf("frames differ from the stream")
		}
	})
}
