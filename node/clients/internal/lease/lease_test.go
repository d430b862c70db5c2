package lease

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAConfirmedReportRenewsALease(t *testing.T) {
	var l Lease
	var reports SessionReports
	report := func(round uint64, at time.Duration) {
		l.NoteReportedToLeader(at)
		reports.Add(round, at)
	}
	l.Begin(time.Second, 10_000)
	report(1, 2*time.Second)
	report(2, 3*time.Second)
	require.True(t, reports.RenewLease(&l, true))
	require.Equal(t, time.Second, l.StartTime())

	reports.Confirm(1, 4*time.Second)
	require.True(t, reports.RenewLease(&l, true))
	require.Equal(t, 2*time.Second, l.StartTime())

	reports.Confirm(2, 12*time.Second)
	require.False(t, reports.RenewLease(&l, true), "the session may have expired before that report arrived")
}

func TestConnectionEndsItsLeaseOnlyAfterTheLoopHasHadItsGrace(t *testing.T) {
	var token LoopLivenessToken
	var wait TokenWait
	var l Lease
	l.Begin(1, 1000)
	check := func(now time.Duration) [2]bool {
		valid, leaseEnds := wait.Check(&token, &l, now)
		return [2]bool{valid, leaseEnds}
	}
	token.Renew(1, 100*time.Millisecond)
	require.Equal(t, [2]bool{true, false}, check(400*time.Millisecond))
	require.Equal(t, [2]bool{false, false}, check(time.Second))
	require.Equal(t, [2]bool{false, true}, check(time.Second+token.GracePeriod()))
}
