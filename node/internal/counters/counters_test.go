package counters

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
)

func TestNamespacesAreLimited(t *testing.T) {
	var n Namespaces
	CountQuotaExceeded(&n, []byte("/"+strings.Repeat("x", namespaceBytesMax+1)))
	require.Empty(t, n.List())
	for i := range 2 * namespacesMax {
		CountQuotaExceeded(&n, fmt.Appendf(nil, "/%d/x", i))
	}
	require.Len(t, n.List(), namespacesMax)
}

func TestTallyFlushesWhenTheNamespaceChanges(t *testing.T) {
	var n Namespaces
	reads := NewReadTally(&n)
	reads.Add([]byte("/a/1"), 6)
	reads.Add([]byte("/a/2"), 6)
	require.Empty(t, n.List())
	reads.Add([]byte("/b"), 0)
	require.Equal(t, []Namespace{{Name: "a", Read: latency.NumberSum{Count: 2, Total: 20, Least: 10, Most: 10}}}, n.List())
}

func TestOnlyTheLatestFullQuotasAreKept(t *testing.T) {
	var q ExceededQuotas
	for i := range 2 * fullQuotasMax {
		q.Add(fmt.Sprint("/", i), time.Duration(i))
	}
	require.Len(t, q.Since(0), fullQuotasMax)
	require.Equal(t, []string{"/511", "/510"}, q.Since(510))
}
