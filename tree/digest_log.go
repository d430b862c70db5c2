package tree

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Servers record their digest, a checksum of the whole state, at every 128th zxid, so that an operator can compare the
// servers. Each server keeps only the newest digestsMax digests.
const (
	digestEvery = 128
	digestsMax  = 1024
)

// NotedDigest is the digest of the state after record Zxid.
type NotedDigest struct {
	Zxid   zxid.Zxid
	Digest uint64
}

// digestLog is a ring buffer. It is not part of the replicated state or of snapshots: it begins
// empty when a server starts.
type digestLog struct {
	noted []NotedDigest
	next  int
}

func (l *digestLog) note(z zxid.Zxid, digest uint64) {
	if z.Counter()%digestEvery != 0 || z.Counter() == 0 { // 0 is the epoch record
		return
	}
	if len(l.noted) < digestsMax {
		l.noted = append(l.noted, NotedDigest{z, digest})
		return
	}
	l.noted[l.next] = NotedDigest{z, digest}
	l.next = (l.next + 1) % digestsMax
}

// NotedDigests returns the digests that were recorded at every 128th zxid, the oldest first.
func (t *Tree) NotedDigests() []NotedDigest {
	l := &t.digests
	return append(append(make([]NotedDigest, 0, len(l.noted)), l.noted[l.next:]...), l.noted[:l.next]...)
}
