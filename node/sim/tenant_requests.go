package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

func (t *tenant) requests() []func() {
	return []func(){t.read, t.write, t.writeACL, t.checkWhoAmI, t.writeAtOrOverQuota, t.useContainer, t.createWithTTL}
}

func (t *tenant) next() {
	if !t.logsIn && t.oneIn(3) { // leave most of a run's requests to the other clients
		requests := t.requests()
		requests[t.c.w.clientRand.IntN(len(requests))]()
	}
}

func (t *tenant) randomPath() string {
	return t.oneOf(append(t.areasInUse(), vaults+t.oneOf(teams), vaults+t.oneOf(digestUsers)))
}

// sendAndCheckAccess sends a request for path, which is a team's area or a user's vault. The request must succeed if and only if
// mayUse allows it.
func (t *tenant) sendAndCheckAccess(path string, op wire.OpCode, body []byte, onSuccess func(*wire.Reader)) {
	t.c.send(&call{kind: op.String(), onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		isArea := strings.HasPrefix(path, areas)
		switch {
		case h.Err == wire.ErrNoNode && isArea && path != areas+t.team: // the other team has not created it yet
		case h.Err == wire.OK && t.mayUse(path):
			onSuccess(r)
		case h.Err == wire.ErrNoAuth && !t.mayUse(path):
			t.refused = t.refused || isArea
		default:
			t.c.w.fail("client %d has logged in as %v, but %s %s returns %v", t.c.n, t.users, q.kind, path, h.Err)
		}
	}}, op, body)
}

func (t *tenant) read() {
	path := t.randomPath()
	t.sendAndCheckAccess(path, wire.OpGetData, encodePathWatchRequest(path, false), func(r *wire.Reader) {
		r.Buffer()
		t.checkVersion(path, r)
	})
}

func (t *tenant) write() {
	path := t.randomPath()
	set := wire.SetDataRequest{Path: []byte(path), Data: make([]byte, t.c.w.clientRand.IntN(400)), Version: -1}
	t.sendAndCheckAccess(path, wire.OpSetData, set.Append(nil), func(r *wire.Reader) { t.checkVersion(path, r) })
}

// checkVersion checks that the tenant has got one event for each change that it may see.
func (t *tenant) checkVersion(path string, r *wire.Reader) {
	var stat wire.Stat
	stat.Decode(r)
	if version, known := t.versions[path]; known && version != stat.Version {
		t.c.w.fail("client %d sees version %d of %s, but its events say %d (clients-see-every-change)", t.c.n, stat.Version, path, version)
	}
	t.versions[path] = stat.Version
}

func (t *tenant) writeACL() {
	user := t.oneOf(slices.Concat(teams, digestUsers))
	set := wire.SetACLRequest{Path: []byte(vaults + user), ACL: aclOf(user), Version: -1}
	t.sendAndCheckAccess(vaults+user, wire.OpSetACL, set.Append(nil), func(*wire.Reader) {})
}

func (t *tenant) checkWhoAmI() {
	t.sendExpectingSuccess("whoAmI", wire.OpWhoAmI, nil, func(r *wire.Reader) {
		var users []string
		for range r.Int() {
			scheme, user := string(r.Buffer()), string(r.Buffer())
			if scheme != "ip" {
				users = append(users, user)
			}
		}
		slices.Sort(users)
		if !slices.Equal(users, slices.Sorted(slices.Values(t.users))) {
			t.c.w.fail("client %d has logged in as %v, but its server takes it for %v", t.c.n, t.users, users)
		}
	})
}

func (t *tenant) writeAtOrOverQuota() {
	length, want := quotaBytes, wire.OK
	if t.oneIn(2) {
		length, want = quotaBytes+1, wire.ErrQuotaExceeded
	}
	t.c.set(limited, strings.Repeat("x", length), -1, &call{kind: "set at a quota", onReply: func(_ *call, h wire.ReplyHeader, _ *wire.Reader) {
		if h.Err != want {
			t.c.w.fail("client %d writes %d bytes at a quota of %d, and gets %v", t.c.n, length, quotaBytes, h.Err)
		}
	}})
}

// useContainer creates a container and a child, and deletes the child. No server may remove the container before the
// child is deleted.
func (t *tenant) useContainer() {
	path := fmt.Sprintf("/container-%d-%d", t.c.n, t.c.xid)
	container := wire.CreateRequest{Path: []byte(path), ACL: openACL, Flags: wire.FlagContainer}
	child := wire.CreateRequest{Path: []byte(path + "/child"), ACL: openACL}
	t.c.send(&call{kind: "container", onReply: t.c.expectOKOr()}, wire.OpCreateContainer, container.Append(nil))
	t.sendExpectingSuccess("child", wire.OpCreate2, child.Append(nil), func(*wire.Reader) {
		t.c.send(&call{kind: "delete", onReply: t.c.expectOKOr()}, wire.OpDelete, (&wire.PathVersionRequest{Path: child.Path}).Append(nil))
	})
}

func (t *tenant) createWithTTL() {
	create := wire.CreateRequest{
		Path:  fmt.Appendf(nil, "/brief-%d-%d", t.c.n, t.c.xid),
		ACL:   openACL,
		Flags: wire.FlagTTL,
		TTLMs: 200,
	}
	t.c.send(&call{kind: "create with a TTL", onReply: t.c.expectOKOr()}, wire.OpCreateTTL, create.AppendTTL(nil))
}
