package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
)

// FormatReport has a cluster's data format.
type FormatReport struct {
	Format    int      `json:"format"`
	Obstacles []string `json:"obstacles,omitempty"` // what prevents the next format

	Contact string `json:"-"` // the address of the server that has answered
}

// Refusal returns the error for a switch that the obstacles prevent.
func (r FormatReport) Refusal() error {
	reasons := cmp.Or(strings.Join(r.Obstacles, "; "), "the leader has refused it; try again")
	return errors.New("format 3 was not turned on: " + reasons)
}

// Format returns the data format of the cluster, and what would prevent the next one.
func (ms *Membership) Format(ctx context.Context) (FormatReport, error) {
	contact, err := ms.anyServer(ctx)
	if err != nil {
		return FormatReport{}, err
	}
	servers := ms.Asker.Servers(ctx, []diagnosis.Server{{Address: contact.Address}})
	members := ms.survey(ctx, contact)
	if diagnosis.Leader(servers) == nil {
		servers = members
	}
	report := FormatReport{Format: max(formats.Number, contact.Format, diagnosis.FormatTurnedOn(servers)), Contact: contact.Address}
	switch leader := diagnosis.Leader(servers); {
	case report.Format >= formats.Newest:
	case leader == nil || leader.Self == nil:
		report.Obstacles = []string{"no leader answers; if there is one, name its address with --server"}
	case leader.Self.NextFormat == nil:
		report.Obstacles = []string{fmt.Sprintf("server %d leads, and runs an earlier version", leader.ID)}
	default:
		for _, obstacle := range leader.Self.NextFormat.Obstacles {
			report.Obstacles = append(report.Obstacles, wording.PrintableLine(obstacle))
		}
		report.addFullDisks(members)
	}
	return report, nil
}

// addFullDisks adds an obstacle for each member that reports a full disk. The list that the leader sends covers no disk
// but the leader's.
func (r *FormatReport) addFullDisks(members []diagnosis.Server) {
	isFull := func(o diagnosis.Observation) bool { return o.Code == diagnosis.DiskFull }
	for _, s := range members {
		if s.Self == nil || s.Foreign || !slices.ContainsFunc(s.Self.Observations, isFull) {
			continue
		}
		if obstacle := formats.FullDisk(s.ID); !slices.Contains(r.Obstacles, obstacle) {
			r.Obstacles = append(r.Obstacles, obstacle)
		}
	}
}

// SwitchFormat turns on the newest format for good, through the server that has given the report.
func (ms *Membership) SwitchFormat(ctx context.Context, before FormatReport) error {
	zk, err := ms.Dial(ctx, []string{before.Contact})
	if err != nil {
		return err
	}
	defer Close(zk)
	_, _, err = zk.Reconfig(ctx, client.Reconfig{Joining: []string{formats.SwitchRequest}, IfConfig: client.AnyConfig})
	switch {
	case errors.Is(err, client.ErrNoAuth), errors.Is(err, client.ErrReconfigDisabled):
		return ErrNotOperator
	case errors.Is(err, client.ErrNewConfigNoQuorum), errors.Is(err, client.ErrBadArguments):
		// Ask again to learn what prevents the format. If that fails, the error just gives no specific reason.
		now, _ := ms.Format(ctx)
		return now.Refusal()
	case err != nil:
		return fmt.Errorf("it is unknown whether format 3 is on; run the command again: %w", err)
	}
	return nil
}
