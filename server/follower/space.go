package follower

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"
)

var errFollowerLacksSpace = fmt.Errorf("the follower cannot store the cluster's data: %w", syscall.ENOSPC)

// fullSecondsMax is how many seconds a follower may wait for disk space. Waiting can help, because the follower itself
// frees space when it abandons a snapshot or trims its log.
const fullSecondsMax = 5

// awaitExitOrFullDisk returns why the follower cannot catch up, or nil when ctx ends.
func (f *Follower) awaitExitOrFullDisk(ctx context.Context) error {
	for fullSeconds := 0; fullSeconds < fullSecondsMax; {
		select {
		case <-f.Done():
			return errors.New("the follower ended")
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
		if f.WaitsForDiskSpace() {
			fullSeconds++
		} else {
			fullSeconds = 0
		}
	}
	return errFollowerLacksSpace
}
