package audittrail

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestEntriesNameTheClient(t *testing.T) {
	var got []Audited
	trail := New(func(e *Audited) { got = append(got, *e) }, func() int64 { return 0 })
	who := Actor{Session: 0x1f, Users: []wire.ID{{Scheme: "ip", ID: "10.0.0.1"}, {Scheme: "digest", ID: "x,super"}}, Address: "10.0.0.1"}
	trail.LogRefusal(who, "getData", access.Refusal{Rule: "/a", Path: "/a/b"})
	trail.LogDeletedEphemerals(Actor{Session: 2}, []string{"/x", "/y"})
	require.Len(t, got, 3)
	require.Equal(t, Audited{Time: time.UnixMilli(0), Session: "0x1f", User: "10.0.0.1,x\uFFFDsuper", IP: "10.0.0.1", Operation: "getData",
		Znode: "/a/b", Result: Failure, AccessRule: "/a"}, got[0])
	require.Equal(t, "/y", got[2].Znode)
	require.Nil(t, New(nil, nil))
}
