package backups

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/internal/settings/quantity"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// These are the accepted notations of a time, with and without a zone. The last of zonedLayouts is the one used in the
// names of backups.
var (
	zonedLayouts = []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15-04-05Z"}
	plainLayouts = []string{time.DateTime, "2006-01-02T15:04:05"}
)

// clockSkewMax is a generous bound on the difference between the cluster's clock and this machine's.
const clockSkewMax = 10 * time.Minute

const atUsage = "a time with its zone, such as '2026-01-31 12:34:56Z'; how long ago, such as 15m; or a zxid, such as 0x10000002a"

// parseTimeOrZxid parses the value of --at. It returns either a time or a zxid, or neither if the text is empty.
func parseTimeOrZxid(text string, now time.Time) (time.Time, zxid.Zxid, error) {
	digits, isZxid := strings.CutPrefix(text, "0x")
	if !isZxid {
		t, err := ParseTime(text, now)
		return t, 0, err
	}
	z, err := strconv.ParseUint(digits, 16, 63)
	if err != nil || z == 0 {
		return time.Time{}, 0, fmt.Errorf("%q is not the zxid of a transaction, such as 0x10000002a", text)
	}
	return time.Time{}, zxid.Zxid(z), nil
}

// ParseTime parses a time, or a duration that says how long ago it was. An empty text yields the zero time.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := quantity.ParseDuration(text); err == nil {
		return now.Add(-ago.Abs()), nil
	}
	for _, layout := range zonedLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	for _, layout := range plainLayouts {
		if utc, err := time.Parse(layout, text); err == nil {
			local, _ := time.ParseInLocation(layout, text, now.Location())
			return chooseZone(utc, local, now.Add(clockSkewMax))
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time; write it as '2026-01-31 12:34:56Z', in UTC; or say how long ago, such as 15m", text)
}

// chooseZone decides whether a time without a zone means UTC or local time. People copy such times from messages, which
// are in UTC. But they also read them off their own clock. If one of the two readings lies in the future, the other
// one is chosen. If they differ and both remain possible, the user has to say which one is meant, because a restore of
// the wrong moment would go unnoticed.
func chooseZone(utc, local, latest time.Time) (time.Time, error) {
	switch {
	case local.Equal(utc) || local.After(latest):
		return utc, nil
	case utc.After(latest):
		return local, nil
	}
	return time.Time{}, fmt.Errorf("the time has no zone: write %s for UTC, or %s for this machine's zone",
		utc.Format(time.RFC3339), local.Format(time.RFC3339))
}

// backupPrinter returns a function that prints a message with a timestamp, because backup commands may run for a long
// time.
func backupPrinter(env *cluster.Environment) func(string) {
	return func(text string) {
		_, _ = fmt.Fprintf(env.Stderr, "%s %s\n", backup.FormatTime(time.Now().Truncate(time.Second)), text)
	}
}
