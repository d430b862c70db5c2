package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// Znode is what a client can learn about a znode, apart from its children.
type Znode struct {
	Data []byte // nil for none
	Stat client.Stat
	ACL  []client.ACL // see HidesDigests

	// Mode is ModePersistent, ModeEphemeral, ModeContainer or ModeTTL.
	Mode client.CreateMode
	TTL  time.Duration
	// KindUnknown is set if a znode in ModePersistent may also be a container, or have a TTL.
	KindUnknown bool
}

// Counter returns the number that the znode's next sequential child gets.
func (z *Znode) Counter() int64 { return counterOf(&z.Stat) }

// HidesDigests reports whether the ACL has an x in place of its digests, as servers show it to a
// client without the permission ADMIN. No password matches a copy of such an entry.
func (z *Znode) HidesDigests() bool { return defaultacl.HidesDigests(z.ACL) }

// Reader reads whole znodes, for everything that copies or compares them.
type Reader struct {
	Client *client.Client
	// Kinds also asks which znodes are containers or have a TTL, with one more request for each.
	Kinds bool
	// Ephemerals also reads the ACLs of ephemeral znodes. Those ACLs are skipped by default, because copies leave such
	// znodes out.
	Ephemerals bool
}

// keeperContainer is the owner that ClickHouse Keeper shows for a container.
const keeperContainer = math.MinInt64

var errReplaced = errors.New("other clients replace it faster than it can be read")

// Read returns a znode. If the znode is replaced by another one in the meantime, Read starts over, so that it never
// combines the data of one with the ACL of the other. After an error, the result has what was read before the error.
func (r Reader) Read(ctx context.Context, path string) (Znode, error) {
	return r.ReadWithin(ctx, path, func(int) error { return nil })
}

// ReadWithin is Read for callers that limit their memory. Before it fetches the data, it tells the function 'reserve'
// how many bytes the znode and the paths of its children take. If that function returns an error, so does ReadWithin.
func (r Reader) ReadWithin(ctx context.Context, path string, reserve func(bytes int) error) (Znode, error) {
	z, err := r.readInSteps(ctx, path, reserve)
	for attempt := 1; errors.Is(err, errReplaced); attempt++ {
		if attempt == attemptsMax {
			return z, fmt.Errorf("%s: %w; stop them, and try again", path, err)
		}
		z, err = r.readAtOnce(ctx, path)
	}
	return z, err
}

// readInSteps sends only the requests that the znode needs. It asks for the ACL first, because that reply has the length
// of the data.
func (r Reader) readInSteps(ctx context.Context, path string, reserve func(bytes int) error) (z Znode, err error) {
	acl, aclStat, err := readACL(ctx, r.Client, path)
	if err != nil {
		return z, err
	}
	if err := reserve(int(aclStat.DataLength) + aclBytes(acl) + parallel.ListBytes(path, aclStat.NumChildren)); err != nil {
		return z, err
	}
	z.KindUnknown = true
	if r.Kinds && modeOf(&aclStat) == client.ModePersistent {
		if err := r.readKind(ctx, path, &z); err != nil {
			return z, err
		}
	}
	if z.Data, z.Stat, err = r.Client.Get(ctx, path); err != nil {
		return z, err
	}
	if mode := modeOf(&z.Stat); mode != client.ModePersistent {
		z.Mode, z.TTL, z.KindUnknown = mode, 0, false
	}
	if z.Mode == client.ModeEphemeral && !r.Ephemerals {
		return z, nil
	}
	z.ACL = acl
	// If the ACL has changed, the data may be a secret that only the new one protects.
	now := aclStat
	if z.Stat.Aversion != aclStat.Aversion {
		z.ACL, now, err = readACL(ctx, r.Client, path)
	}
	if err == nil && (z.Stat.Czxid != aclStat.Czxid || z.Stat.Czxid != now.Czxid) {
		err = errReplaced
	}
	return z, err
}

// aclBytes estimates the memory of an ACL.
func aclBytes(acl []client.ACL) (bytes int) {
	const entryBytes = 48 // without the texts
	for _, entry := range acl {
		bytes += entryBytes + len(entry.ID.Scheme) + len(entry.ID.ID)
	}
	return bytes
}

// readAtOnce sends all requests together, because a znode may live for less than a round trip.
func (r Reader) readAtOnce(ctx context.Context, path string) (z Znode, err error) {
	var aclStat client.Stat
	var aclErr, kindErr error
	var reads sync.WaitGroup
	reads.Go(func() { z.Data, z.Stat, err = r.Client.Get(ctx, path) })
	reads.Go(func() { z.ACL, aclStat, aclErr = readACL(ctx, r.Client, path) })
	z.KindUnknown = true
	if r.Kinds {
		kindErr = r.readKind(ctx, path, &z)
	}
	reads.Wait()
	if mode := modeOf(&z.Stat); mode != client.ModePersistent {
		z.Mode, z.TTL, z.KindUnknown = mode, 0, false
	}
	err = cmp.Or(err, aclErr, kindErr)
	if err == nil && aclStat.Czxid != z.Stat.Czxid {
		err = errReplaced
	}
	return z, err
}

// modeOf returns the kind that a stat shows.
func modeOf(stat *client.Stat) client.CreateMode {
	switch {
	case stat.EphemeralOwner == keeperContainer:
		return client.ModeContainer
	case stat.EphemeralOwner != 0 && stat.NumChildren == 0: // ephemeral znodes never have children
		return client.ModeEphemeral
	}
	return client.ModePersistent
}

func (r Reader) readKind(ctx context.Context, path string, z *Znode) (err error) {
	z.Mode, z.TTL, err = r.Client.Kind(ctx, path)
	z.KindUnknown = err != nil
	// The kind stays unknown if the server cannot report it, or if the client may not read the parent.
	if errors.Is(err, client.ErrUnsupported) || errors.Is(err, client.ErrNoAuth) {
		return nil
	}
	return err
}

func readACL(ctx context.Context, zk *client.Client, path string) ([]client.ACL, client.Stat, error) {
	acl, stat, err := zk.GetACL(ctx, path)
	if len(acl) == 0 && err == nil { // ClickHouse Keeper does not store the open ACL
		acl = client.OpenACL()
	}
	return acl, stat, err
}
