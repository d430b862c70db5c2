package backup

import (
	"errors"
	"testing"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestFailedLogIsClosed lets every operation fail once. An archive tries again for as long as its server runs.
func TestFailedLogIsClosed(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		mem, n := vfs.NewMemory(), 0
		fault := errors.New("input/output error")
		log, err := openLog(vfs.Faulty{Base: mem, Hook: func(vfs.Op, string) error {
			if n++; n == at+1 {
				return fault
			}
			return nil
		}}, "/log", zxid.New(1, 5), 7)
		if done = err == nil; done {
			err = log.Close()
		}
		if open := mem.OpenFileCount(); err != nil && !errors.Is(err, fault) || open > 0 {
			t.Errorf("fault at operation %d: %d files stay open; %v", at, open, err)
		}
	}
}
