package peer

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type resumable struct {
	*sink
	link zab.LinkID
}

func (r *resumable) Resume(id zab.LinkID) { r.link = id }

func TestBrokenTransfer(t *testing.T) {
	data := randomBytes(4 * SnapshotWindowBytes)
	changed := slices.Concat([]byte{^data[0]}, data[1:])
	for name, c := range map[string]struct {
		zxid    zxid.Zxid
		data    []byte
		resumes bool
		fails   bool
	}{
		"resumes":                        {5, data, true, false},
		"starts over with another zxid":  {6, changed, false, false},
		"notices other bytes":            {5, changed, false, true},
		"notices a file of another size": {5, data[1:], false, true},
	} {
		t.Run(name, func(t *testing.T) {
			var sinks []*resumable
			a, b, ab, _ := linked(t, func(_, b *Options) {
				b.Handler.(*inbox).begin = func(zxid.Zxid, int64) (SnapshotSink, error) {
					sinks = append(sinks, &resumable{sink: newSink()})
					return sinks[len(sinks)-1], nil
				}
			})
			var ba zab.LinkID
			send := func(z zxid.Zxid, r io.ReaderAt, size int) error {
				done := make(chan error, 1)
				a.SendSnapshot(ab, z, r, int64(size), func(err error) { done <- err })
				err := <-done
				if err != nil {
					<-a.downs
					<-b.downs
					a.Dial(2)
					ab, ba = (<-a.ups).id, (<-b.ups).id
					b.Send(ba, []zab.Message{{Kind: zab.FollowerInfo}})
					<-a.messages
				}
				return err
			}
			if send(5, bytes.NewReader(data[:len(data)/2]), len(data)) == nil {
				t.Fatal("half of a snapshot was enough")
			}
			if c.fails && send(c.zxid, bytes.NewReader(c.data), len(c.data)) == nil {
				t.Fatal("parts of two files were accepted as one")
			}
			require.NoError(t, send(c.zxid, bytes.NewReader(c.data), len(c.data)))
			last := sinks[len(sinks)-1]
			if resumed := len(sinks) == 1 && last.link == ba; resumed != c.resumes || !bytes.Equal(last.got.Bytes(), c.data) {
				t.Errorf("resumed: %v; %d of %d bytes arrived", resumed, last.got.Len(), len(c.data))
			}
			select {
			case <-sinks[0].aborted:
			case <-sinks[0].finished:
			default:
				t.Error("the first file was left behind")
			}
		})
	}
}
