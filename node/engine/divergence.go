package engine

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// divergence publishes that this server has committed writes which its leader lacks (rule committed-records-stay).
type divergence struct {
	evidence atomic.Pointer[string] // nil if there are none
	reminder reminder               // only the event loop uses it
}

// snapshotLacksAppliedWrites reports whether a received state lacks writes that this server has applied. The core
// compares only epoch vectors. It would also refuse a snapshot too late: once that is stored, the
// directory has the files of two histories, which neither a start nor 'backup verify' accepts.
func (e *Engine) snapshotLacksAppliedWrites(received *replica.State) bool {
	e.state.RLock()
	defer e.state.RUnlock()
	own := e.state.Current()
	return record.Lacks(received.Spans, own.Spans) || received.History().Contains(own.History().LastWithEpochID()) == lineage.No
}

// reportDivergence publishes the core's evidence, and logs it once a minute.
func (e *Engine) reportDivergence() {
	d := &e.divergence
	evidence := e.replica.Core().Divergence()
	remind := d.reminder.shouldLog(evidence != "", e.lastTick)
	if evidence == "" {
		d.evidence.Store(nil)
		return
	}
	text := "it keeps its data, because " + evidence
	isNew := d.evidence.Swap(&text) == nil
	if isNew || remind {
		e.opt.Log.Error().EmbedObject(diagnosis.WritesMissing).Str("why", evidence).
			Msg("this server may have the only copy of committed writes, and keeps its data")
	}
}

func (d *divergence) observations() []diagnosis.Observation {
	evidence := d.evidence.Load()
	if evidence == nil {
		return nil
	}
	return []diagnosis.Observation{{Code: diagnosis.WritesMissing, Evidence: *evidence}}
}
