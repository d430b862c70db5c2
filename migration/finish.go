package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/migration/internal/fencing"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var (
	errNotCopy = errors.New("this cluster is not a complete copy of an ensemble; either it has already taken over, " +
		"or 'zabkeeper migrate' was stopped before the ensemble ended")
	errNoFence = errors.New("this directory has the beginning of a migration, " +
		"but not the transaction that ends the ensemble")
	errNoProof = errors.New("this directory does not prove that the ensemble has ended")
)

// Finish completes the copy from the logs of an ensemble that has ended, and lets the cluster take over. If the logs
// show a migration that has not ended the ensemble, it returns an error and changes nothing, unless that attempt is
// long over (see checkAbandoned). In all other cases in which the logs do not prove the ensemble's end, the operator
// must have confirmed that it is stopped.
func (c *Copier) Finish(dir *zkfiles.Directory, isStopped bool) (zkfiles.LoadSummary, error) {
	status, err := c.Status()
	if err != nil {
		return zkfiles.LoadSummary{}, err
	}
	if status.Phase != wire.MirrorFollowing {
		return zkfiles.LoadSummary{}, errNotCopy
	}
	if found, err := c.CheckFinish(dir, status.Zxid, isStopped); err != nil {
		return found, err
	}
	found, err := dir.Replay(status.Zxid, c)
	if err != nil {
		return found, err
	}
	return found, c.TakeOver(found.Zxid)
}

// RehearseFinish is a dry run of Finish.
func (c *Copier) RehearseFinish(dir *zkfiles.Directory, isStopped bool) (zkfiles.LoadSummary, error) {
	status, err := c.Status()
	if err != nil {
		return zkfiles.LoadSummary{}, err
	}
	if status.Phase != wire.MirrorFollowing {
		return zkfiles.LoadSummary{}, fmt.Errorf("there is no migration to finish: %s", Describe(status))
	}
	return c.CheckFinish(dir, status.Zxid, isStopped)
}

// CheckFinish checks that the logs can complete a copy that ends with the given transaction.
func (c *Copier) CheckFinish(dir *zkfiles.Directory, copied int64, isStopped bool) (zkfiles.LoadSummary, error) {
	found, err := dir.Replay(copied, zkfiles.Discard{})
	if errors.Is(err, zkfiles.ErrMissing) {
		err = fmt.Errorf("%w; use the dataLogDir, or the directory of another old server", err)
	}
	if err != nil {
		return found, err
	}
	var attempt fencing.Attempt
	dir.ForEachRecentTransaction(copied, attempt.Note)
	if attempt.Announced != 0 && attempt.Fenced == 0 {
		if err := checkAbandoned(c.ctx, &attempt, copied); err != nil {
			return found, fmt.Errorf("the log ends at transaction 0x%x: %w", found.Zxid, err)
		}
	}
	// A later epoch may mean that an operator has brought the ensemble back.
	hasEnded := attempt.Fenced != 0 && zxid.Zxid(attempt.Fenced).Epoch() == zxid.Zxid(found.Zxid).Epoch()
	if !hasEnded && !isStopped {
		return found, fmt.Errorf("%w. Its last transaction is 0x%x, and any later writes would be lost. "+
			"If all ZooKeepers are stopped for good, and no directory has a later transaction, add --ensemble-stopped", errNoProof, found.Zxid)
	}
	c.warnOfOtherTarget(announcedClients(attempt.Members))
	return found, nil
}

// announcedClients returns the client addresses that a migration has added to a configuration. It recognizes their
// lines because the migration adds them as observers with the host 127.0.0.1.
func announcedClients(configuration string) (addresses []string) {
	members, _ := wire.ParseEnsemble(configuration) // the migration has parsed it before
	for _, m := range members {
		if m.Observer && m.Host == "127.0.0.1" && m.ClientAddress() != "" {
			addresses = append(addresses, m.ClientAddress())
		}
	}
	return addresses
}

// warnOfOtherTarget warns if the migration in the logs has announced none of this cluster's addresses. Those addresses
// are the only evidence that the directory belongs to the ensemble that this cluster has copied. A mismatch is no
// error, because a server can have several addresses.
func (c *Copier) warnOfOtherTarget(announced []string) {
	if len(announced) == 0 || c.Warn == nil {
		return
	}
	own, _ := clientAddresses(c.ctx, c) // if this fails, it is safer to warn
	if c.client != nil {
		own = append(own, c.client.Server()) // a server on its own has no members
	}
	if slices.ContainsFunc(own, func(address string) bool { return slices.Contains(announced, address) }) {
		return
	}
	c.Warn(fmt.Sprintf("the switch in this directory announced the servers %s, and this cluster has none of these addresses. "+
		"Check that the directory belongs to the ensemble that this cluster has copied", strings.Join(announced, ", ")))
}

// checkAbandoned checks a migration attempt that has not fenced off the ensemble. It returns nil only if the attempt is
// long over: 'follow' has continued the copy after the attempt's end, and the ensemble has stopped since.
func checkAbandoned(ctx context.Context, attempt *fencing.Attempt, copied int64) error {
	if attempt.Expired == 0 || attempt.Expired > copied {
		return fmt.Errorf("%w, so writes may be missing. Try the directories of the other old servers. "+
			"If none has it, the ensemble can continue: run 'zabkeeper migrate' again, without --finish. "+
			"If the ensemble is lost, use 'zabkeeper import' with its newest directory", errNoFence)
	}
	if address := runningVoter(ctx, attempt.Members); address != "" {
		return fmt.Errorf("%w, and the old server at %s still runs. Run 'zabkeeper migrate' again, without --finish",
			errNoFence, address)
	}
	return ctx.Err()
}

// voterTimeout is how long a running ZooKeeper may take to accept a connection.
const voterTimeout = 2 * time.Second

// runningVoter returns the election address of a voter of this configuration that accepts connections, or "".
func runningVoter(ctx context.Context, configuration string) string {
	members, _ := wire.ParseEnsemble(configuration) // the migration has parsed it before
	for _, m := range members {
		for _, a := range m.Addresses() {
			if m.Observer || a.Anywhere() {
				continue
			}
			if conn, err := resolver.DialWithin(ctx, voterTimeout, a.Election()); err == nil {
				_ = conn.Close()
				return a.Election()
			}
		}
	}
	return ""
}
