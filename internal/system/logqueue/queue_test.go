package logqueue

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// output passes its lines to the test.
type output chan string

func (o output) Write(line []byte) (int, error) {
	o <- string(line)
	return len(line), nil
}

func writeNumbers(t *testing.T, q *Queue, count int) {
	t.Helper()
	for i := range count {
		_, err := fmt.Fprint(q, i) // which reuses its buffer, as a logger does
		require.NoError(t, err)
	}
}

// Each line arrives just as the queue runs empty. If one is held back, synctest reports a deadlock.
func TestLineDoesNotWaitForTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := make(output, 1)
		q := New(out)
		defer q.Close()
		line := []byte("serving clients")
		for range 200_000 {
			_, _ = q.Write(line)
			for spins := 0; len(out) == 0 && spins < 100; spins++ {
				runtime.Gosched()
			}
			if got := <-out; got != string(line) {
				t.Fatalf("got %q, want %q", got, line)
			}
		}
	})
}

func TestStalledOutputLosesTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := make(output)
		q := New(out)
		defer q.Close()
		for range 2 { // each gap has its own report
			writeNumbers(t, q, 1)
			synctest.Wait()
			writeNumbers(t, q, LinesMax+3)
			require.Equal(t, "0", <-out)
			require.JSONEq(t, `{"level":"warn","message":"2048 log lines were dropped"}`, <-out)
			for i := LinesMax / 2; i < LinesMax+3; i++ {
				require.Equal(t, strconv.Itoa(i), <-out)
			}
		}
	})
}

func TestCloseWritesWhatIsQueued(t *testing.T) {
	var out strings.Builder
	q := New(&out)
	writeNumbers(t, q, 5)
	q.Close()
	writeNumbers(t, q, 5)
	q.Close()
	require.Equal(t, "01234", out.String())
}

// If Close waits for the output, synctest reports a deadlock.
func TestCloseGivesUpOnAStalledOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := make(output)
		q := New(out)
		writeNumbers(t, q, 1)
		q.Close()
		require.Equal(t, "0", <-out)
	})
}
