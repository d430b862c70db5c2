package topserver

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/tracing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// traceBatchBytes is roughly how many bytes of messages fit into one reply between servers after compression.
	traceBatchBytes = 3 * peer.LetterBytesMax
	// traceBatchesMax limits the batches that one request fetches from a server. It is enough for all that a server
	// keeps, and makes the request end even if that server records faster than it is read.
	traceBatchesMax = 2 * tracing.KeptBytesMax / traceBatchBytes
)

// collectTraces returns what this server and the other members have recorded since the request's cursors, by server number.
func (s *Server) collectTraces(ctx context.Context, q *peerRequest, others []member) *top.Answer {
	servers := append(slices.Clone(others), member{id: s.ID})
	slices.SortFunc(servers, func(a, b member) int { return cmp.Compare(a.id, b.id) })
	batches := make([]tracing.Batch, len(servers))
	var all sync.WaitGroup
	for i, m := range servers {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, q.Timeout()+3*m.roundTrip)
			defer cancel()
			batches[i] = s.drainTrace(ctx, m.id, q.Trace)
		})
	}
	all.Wait()
	return &top.Answer{Trace: batches}
}

// drainTrace fetches batches from one server until that server has no more, and joins them into one.
func (s *Server) drainTrace(ctx context.Context, id zxid.ServerID, r *tracing.Request) tracing.Batch {
	joined := tracing.Batch{Server: uint32(id), Cursor: r.Cursors[uint32(id)]}
	for n := range traceBatchesMax {
		batch, err := s.fetchTrace(ctx, id, r.Periodic, joined.Cursor)
		if err != nil && n == 0 {
			return tracing.Batch{Server: uint32(id), Problem: errorText(err)}
		}
		if err != nil {
			break // the operator's next request continues from the cursor
		}
		joined.Messages = append(joined.Messages, batch.Messages...)
		joined.Missed += batch.Missed
		joined.More = batch.More
		joined.Cursor = batch.Cursor
		if !batch.More {
			break
		}
	}
	return joined
}

// fetchTrace returns the next batch of one server, which may be this one.
func (s *Server) fetchTrace(ctx context.Context, id zxid.ServerID, periodic bool, from tracing.Cursor) (tracing.Batch, error) {
	if id == s.ID {
		return s.Engine.Recorder.Read(periodic, from, traceBatchBytes), nil
	}
	r := &tracing.Request{Periodic: periodic, Cursors: map[uint32]tracing.Cursor{uint32(id): from}}
	payload, err := s.Ask(ctx, id, encodeCompressedJSON(&peerRequest{Op: top.OpTrace, Trace: r}))
	var a top.Answer
	if err == nil {
		err = decodeCompressedJSON(payload, &a)
	}
	switch {
	case err != nil:
		return tracing.Batch{}, err
	case a.Error != "":
		return tracing.Batch{}, a.Err()
	case len(a.Trace) != 1:
		return tracing.Batch{}, errMalformed
	}
	return a.Trace[0], nil
}

// answerTrace replies to another server's fetchTrace.
func (s *Server) answerTrace(r *tracing.Request) []byte {
	if r == nil {
		return encodeCompressedJSON(top.ErrorAnswer(errMalformed))
	}
	for limit := traceBatchBytes; ; limit /= 2 {
		batch := s.Engine.Recorder.Read(r.Periodic, r.Cursors[uint32(s.ID)], limit)
		answer := encodeCompressedJSON(&top.Answer{Trace: []tracing.Batch{batch}})
		if len(answer) <= peer.LetterBytesMax || len(batch.Messages) <= 1 {
			return answer
		}
	}
}
