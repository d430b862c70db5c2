package copies

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Verification is what reading a copy has shown.
type Verification struct {
	Err    error   // why the copy cannot be restored as it is
	Report *Report // nil if nothing is readable
	// Findings has the answer to each question, if Report is not nil.
	Findings []Finding
	// Chosen is the backup that was read, if the copy is a folder, and Unread is the number of the others.
	Chosen string
	Unread int

	// These fields describe the newest state, if Err is nil.
	Nodes, Sessions int
	Zxid            zxid.Zxid
	At              time.Time
	Digest          uint64

	// hasLoss is set if damage may hide transactions after those that the report describes.
	hasLoss bool
}

// Verify reads the newest state at an address, or else what can be saved from it, and answers the questions about it.
// The function 'say' gets warnings for people.
func Verify(ctx context.Context, address string, questions []Question, say func(string)) (found Verification) {
	examine := func(state *backup.Loaded, dir string) {
		report := Examine(state, dir, marksOf(questions))
		found.Report, found.Findings = &report, findingsFor(questions, report.Answers)
	}
	err := backup.Visit(ctx, address, say, func(state *backup.Loaded, dir string) {
		found = Verification{
			Err:      errors.Join(state.Missing, state.Complete()),
			Chosen:   state.Chosen,
			Unread:   state.Others,
			Nodes:    state.Tree.NodeCount(),
			Sessions: state.Tree.SessionCount(),
			Zxid:     state.Zxid,
			At:       state.At,
			Digest:   state.Tree.Digest(),
		}
		examine(state, dir)
	})
	found.Err = errors.Join(err, found.Err)
	if found.Report == nil && backup.IsState(address) {
		if state, loss, err := backup.Salvage(address); err == nil { // the first error says what is wrong
			found.hasLoss = !loss.IsNone()
			examine(&state, address)
		}
	}
	return found
}
