package zab_test

import (
	"fmt"
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// The only voter of a cluster is a quorum by itself, so it needs neither an election nor a network.
// It still delivers a write only after its caller has reported that the write is durable.
func Example() {
	core := zab.New(zab.Options{
		Self:          1,
		Incarnation:   zab.Incarnation{1},
		Table:         []zab.Member{{ID: 1, Voter: true}},
		Timing:        zab.DefaultTiming(),
		Random:        rand.New(rand.NewPCG(1, 0)),
		HistoryBytes:  zab.DefaultHistoryBytes,
		WindowBytes:   zab.DefaultWindowBytes,
		WindowRecords: zab.DefaultWindowRecords,
		CounterLimit:  zab.DefaultCounterLimit,
	}, zab.Recovered{})

	// carryOut does what the core asks for, until it asks for nothing.
	carryOut := func() {
		for ready := core.Ready(); len(ready.Persist)+len(ready.Deliver) > 0; ready = core.Ready() {
			for _, op := range ready.Persist {
				for _, r := range op.Records {
					fmt.Printf("store   (%d,%d) %v\n", r.Zxid.Epoch(), r.Zxid.Counter(), r.Kind)
				}
				core.Persisted(op.Seq) // a real caller first writes and syncs
			}
			for _, r := range ready.Deliver {
				if r.Kind == record.Transaction {
					fmt.Printf("deliver (%d,%d) %s\n", r.Zxid.Epoch(), r.Zxid.Counter(), r.Body())
				}
			}
		}
	}

	core.Tick(1)
	core.Lead()
	carryOut()
	if core.CanPropose() {
		core.Propose(func(dst []byte) []byte { return append(dst, "bread"...) })
	}
	carryOut()
	// Output:
	// store   (1,0) epoch
	// store   (1,1) transaction
	// deliver (1,1) bread
}
