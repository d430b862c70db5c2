package shell

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

// varying matches what differs between two servers.
var varying = regexp.MustCompile(`0x[0-9a-f]+|(?m)time = .*$|time":\s*"[^"]*"`)

func TestReadingAheadChangesNothing(t *testing.T) {
	forms := []string{
		"get %s", "get %s", "get -s %s", "get --if-exists %s", "get -b %s", "read %s", "stat %s", "stat %s//", "ls %s", "ls -s %s", "ls -R %s",
		"getAcl %s", "getAllChildrenNumber %s", "get %s surplus", "get '%s", "  get %s\r", "# get %s", "%.0s", "nonsense %s",
		"create %s one", "set %s two", "delete %s", "setAcl %s world:anyone:cdwa", "addauth digest %s:password", "history%.0s", "redo 1%.0s",
	}
	line := rapid.Custom(func(t *rapid.T) string {
		return fmt.Sprintf(rapid.SampledFrom(forms).Draw(t, "form"), rapid.SampledFrom([]string{"/a", "/b", "/a/c"}).Draw(t, "path"))
	})
	address := embedded.Start(t)
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{address}})
	require.NoError(t, err)
	defer func() { require.NoError(t, zk.Close(t.Context())) }()
	runs := 0
	rapid.Check(t, func(r *rapid.T) {
		text := "create /a zero\n" + strings.Join(rapid.SliceOfN(line, 8, 60).Draw(r, "lines"), "\n") + "\nls -R --values /"
		strict := rapid.IntRange(0, 4).Draw(r, "strict") == 4
		format := rapid.SampledFrom([]console.Format{console.Text, console.JSON}).Draw(r, "format")
		run := func(in io.Reader) string {
			runs++
			root := fmt.Sprint("/run", runs)
			_, err := zk.Create(t.Context(), root, nil, client.CreateOptions{})
			require.NoError(r, err)
			sh, screen := newInteractive(t, address+root)
			sh.Stdin, sh.strict, sh.format = in, strict, format
			err = sh.run(t.Context(), nil)
			return varying.ReplaceAllString(fmt.Sprintln(strings.ReplaceAll(screen.String(), root, ""), err, sh.failed), "")
		}
		require.Equal(r, run(iotest.OneByteReader(strings.NewReader(text))), run(strings.NewReader(text)))
	})
}

// The server changes the value before each read, and loses some replies. So a read that is sent or repeated out of turn shows as a falling value.
func TestReadsKeepTheirOrderAcrossLostConnections(t *testing.T) {
	s, addr := newServer(t)
	writer, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	_, err = writer.Create(t.Context(), "/counter", nil, client.CreateOptions{})
	require.NoError(t, err)
	var reads atomic.Int64
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op != wire.OpGetData {
			return clienttest.Answer
		}
		n := reads.Add(1)
		_, _ = writer.Set(t.Context(), "/counter", fmt.Append(nil, n), client.AnyVersion) // after a failure, a value repeats, and the test fails
		if n%97 == 0 {
			return clienttest.DropAfter
		}
		return clienttest.Answer
	})
	sh, screen := newInteractive(t, addr)
	sh.Stderr = io.Discard
	sh.Stdin = strings.NewReader(strings.Repeat("get /counter\n", 300))
	require.NoError(t, sh.run(t.Context(), nil))
	values := strings.Fields(screen.String())
	require.Len(t, values, 300)
	last := 0
	for _, text := range values {
		value, err := strconv.Atoi(text)
		require.NoError(t, err)
		require.Greater(t, value, last)
		last = value
	}
}

func TestOnlyConsecutiveReadsGoAhead(t *testing.T) {
	_, addr := newServer(t)
	for following, want := range map[string]int{
		"get /b\n\n# comment\nstat /c\nls\n": 3,
		"get /b\nget /incomplete":            2,
		"get /b\nset /a x\nget /a\n":         2,
		"addauth digest a:b\nget /a\n":       0,
		"get -w /b\nget /a\n":                0,
		"sleep 1\nget /a\n":                  0,
		strings.Repeat("get /a\n", 1000):     batchReadsMax,
	} {
		sh, _ := newInteractive(t, addr)
		require.NoError(t, sh.connect(t.Context()))
		sh.startReads(t.Context(), 1, "get /a", []byte(following))
		require.Len(t, sh.ahead.reads, want, "%.40q", following)
		sh.ahead.stop()
		sh.disconnect()
	}
}

func TestLargeValuesAfterSmallOnesAreFetchedOnce(t *testing.T) {
	const small, large = 300, 30
	s, addr := newServer(t)
	sh, _ := newInteractive(t, addr)
	value := strings.Repeat("x", 900<<10)
	sh.Stdin = strings.NewReader("create /small x\ncreate /large " + value + "\n")
	require.NoError(t, sh.run(t.Context(), nil))
	var reads atomic.Int64
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpGetData && r.Path == "/large" {
			reads.Add(1)
		}
		return clienttest.Answer
	})
	sh, screen := newInteractive(t, addr)
	sh.Stdin = strings.NewReader(strings.Repeat("read /small\n", small) + strings.Repeat("read /large\n", large))
	require.NoError(t, sh.run(t.Context(), nil))
	require.Equal(t, small+large*len(value), screen.Len())
	require.EqualValues(t, large, reads.Load())
}

func TestRepliesToDroppedReadsDoNotUseUpTheTimeout(t *testing.T) {
	_, addr := newServer(t)
	sh, _ := newInteractive(t, addr)
	require.NoError(t, sh.connect(t.Context()))
	defer sh.disconnect()
	sh.startReads(t.Context(), 1, "get /a", []byte("get /b\n"))
	sh.ahead.stop()
	for _, isRead := range []bool{true, false} {
		c := &command{readsAhead: isRead, run: func(ctx context.Context, _ *shell, _ *input) (result, error) {
			_, hasDeadline := ctx.Deadline()
			return result{value: hasDeadline}, nil
		}}
		res, err := sh.runCommand(t.Context(), c, nil, time.Minute)
		require.NoError(t, err)
		require.Equal(t, !isRead, res.value)
	}
}
