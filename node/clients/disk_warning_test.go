package clients

import (
	"bytes"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// withLargeTree returns a server with a tree of about 100 kB, its client, and its log.
func withLargeTree(t *testing.T) (*server, *peer, *bytes.Buffer) {
	log := new(bytes.Buffer)
	srv := newServer(t, func(o *Options) { o.Log = zerolog.New(log) })
	p := srv.connected()
	p.call(wire.OpCreate, create("/large", 100_000))
	return srv, p, log
}

func TestWarningsOfTheDisksLimit(t *testing.T) {
	srv, _, log := withLargeTree(t)
	disks := srv.service.state.DiskLimit()
	for _, step := range []struct {
		limit    int64
		byOthers bool
		after    time.Duration
		want     string
	}{
		{0, false, time.Hour, ""},
		{1_000_000, true, time.Hour, ""},
		{105_000, false, time.Hour, `"message":"the tree takes`},
		{105_000, false, time.Second, ""},
		{1_000_000, false, 0, ""}, // a tree that hovers at the threshold must not fill the log
		{105_000, true, time.Hour, `"message":"other files fill the disk`},
		{1_000_000, false, time.Hour, "no longer near the limit"},
		{1_000_000, false, time.Hour, ""},
	} {
		disks.Set(step.limit)
		disks.SetFilledByOthers(step.byOthers)
		srv.now += step.after
		log.Reset()
		srv.service.SweepTimeouts(0)
		if step.want == "" {
			require.NotContains(t, log.String(), "disks", "%+v", step)
		} else {
			require.Contains(t, log.String(), step.want, "%+v", step)
		}
	}
}

func TestARefusalNamesTheLimitThatCausedIt(t *testing.T) {
	for why, want := range map[tree.Refusal]string{
		tree.RefusedGrowth:  "a write was refused, because the tree is as large as the disks can carry",
		tree.RefusedShare:   "a write was refused, because the tree is as large as the disks can carry",
		tree.RefusedReserve: "as large as the disks can carry, and the reserve for locks is used up",
	} {
		for _, limit := range []int64{0, 90_000} {
			srv, p, log := withLargeTree(t)
			srv.service.state.DiskLimit().Set(limit)
			p.write(1, wire.OpCreate, create("/a", 0))
			p.stepAll()
			srv.refuseFirst(why)
			srv.settle()
			srv.service.SweepTimeouts(0)
			if limit == 0 {
				require.NotContains(t, log.String(), "disks")
			} else {
				require.Contains(t, log.String(), want)
			}
		}
	}
}
