package client

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Stat is the metadata of a znode.
type Stat = wire.Stat

// AnyVersion disables the version check of Set, Delete, SetACL and Check.
const AnyVersion int32 = -1

// CreateMode is the kind of znode to create.
type CreateMode = wire.CreateFlags

// The kinds of znodes. TTL modes need CreateOptions.TTL.
const (
	ModePersistent           = wire.FlagPersistent
	ModeEphemeral            = wire.FlagEphemeral
	ModePersistentSequential = wire.FlagPersistentSequential
	ModeEphemeralSequential  = wire.FlagEphemeralSequential
	ModeContainer            = wire.FlagContainer
	ModeTTL                  = wire.FlagTTL
	ModeSequentialTTL        = wire.FlagSequentialTTL
)

// CreateOptions says what kind of znode to create. The zero value is a persistent
// znode with the client's default ACL, which is open to everyone unless Options.DefaultACL is set.
type CreateOptions struct {
	Mode CreateMode
	ACL  []ACL // nil means Client.DefaultACL
	TTL  time.Duration
	// Parents also creates missing parents in the same transaction: persistent znodes
	// without data and with the same ACL. ZooKeeper cannot do that (ExtCreateParents), so there
	// the create returns ErrUnsupported, unless Options.StepwiseParents is set.
	Parents bool
}

// record returns the operation code and the record of a create. A plain create is sent
// as create2, whose reply includes the Stat.
func (o CreateOptions) record(c *Client, path string, data []byte) (wire.OpCode, wire.CreateRequest, error) {
	final := path
	// The server appends a number, so check the path with a digit appended.
	if o.Mode.Sequential() {
		final += "0"
	}
	if wire.CheckPath(final) != wire.OK {
		return 0, wire.CreateRequest{}, errPath
	}
	acl := wire.NewACLs(o.ACL...)
	if o.ACL == nil {
		acl = wire.NewACLs(c.DefaultACL()...)
	}
	rec := wire.CreateRequest{Path: []byte(path), Data: data, ACL: acl, Flags: o.Mode, TTLMs: o.TTL.Milliseconds()}
	switch {
	case !o.Mode.Valid(), o.Mode.TTL() != (o.TTL != 0), o.Mode.TTL() && (rec.TTLMs < 1 || rec.TTLMs > wire.TTLMsMax):
		return 0, rec, ErrBadArguments
	case o.Parents:
		return wire.OpCreateParents, rec, nil
	case o.Mode.TTL():
		return wire.OpCreateTTL, rec, nil
	case o.Mode == ModeContainer:
		return wire.OpCreateContainer, rec, nil
	}
	return wire.OpCreate2, rec, nil
}

// Create creates a znode and returns its path. In the sequential modes the server
// appends a number. The parent must exist, unless CreateOptions.Parents is set.
func (c *Client) Create(ctx context.Context, path string, data []byte, o CreateOptions) (string, error) {
	created, _, err := c.Create2(ctx, path, data, o)
	return created, err
}

// Create2 is Create, and also returns the Stat of the new znode.
func (c *Client) Create2(ctx context.Context, path string, data []byte, o CreateOptions) (string, Stat, error) {
	op, rec, err := o.record(c, path, data)
	if err != nil {
		return "", Stat{}, &OpError{"create", path, err}
	}
	rec.Path = []byte(c.chrooted(path))
	req := c.newRequest(op)
	req.needs = wire.ExtensionsOf(op)
	req.frame = appendCreate(req.frame, op, &rec)
	var res wire.CreateResponse
	err = c.call(ctx, "create", path, req, res.DecodeStat)
	if errors.Is(err, ErrUnsupported) && c.opt.StepwiseParents {
		return c.createStepwise(ctx, path, data, o)
	}
	if err != nil {
		return "", Stat{}, err
	}
	return c.stripChroot(string(res.Path)), res.Stat, nil
}

func appendCreate(dst []byte, op wire.OpCode, rec *wire.CreateRequest) []byte {
	if op == wire.OpCreateTTL || op == wire.OpCreateParents {
		return rec.AppendTTL(dst)
	}
	return rec.Append(dst)
}

// call sends req and decodes the reply. The arguments 'name' and 'path' are for the error, and for Options.OnRequest.
func (c *Client) call(ctx context.Context, name, path string, req *request, decode func(*wire.Reader)) error {
	start := c.startRequest()
	body, err := c.do(ctx, req)
	if err == nil && decode != nil {
		r := wire.NewReader(body)
		if decode(&r); !r.OK() {
			err = ErrProtocol
		}
	}
	// A missing znode is not reported as a failure of the request, because Exists turns it into the result false.
	if name == "exists" && errors.Is(err, ErrNoNode) {
		c.reportRequest(ctx, name, path, start, nil)
		return &OpError{name, path, err}
	}
	c.reportRequest(ctx, name, path, start, err)
	if err != nil {
		return &OpError{name, path, c.explainMissingChroot(ctx, path, name == "create", err)}
	}
	return nil
}

// pathCall is like the method call, for requests that begin with a path.
func (c *Client) pathCall(ctx context.Context, name, path string, op wire.OpCode, w *watchIntent,
	record func(full []byte, dst []byte) []byte, decode func(*wire.Reader)) error {
	full, err := c.full(name, path)
	if err != nil {
		return err
	}
	req := c.newRequest(op)
	req.frame = record([]byte(full), req.frame)
	if w != nil {
		w.path, w.sink = full, newSink(path, 0)
		req.watch = w
	}
	return c.call(ctx, name, path, req, decode)
}

func watchRecord(w *watchIntent) func(full, dst []byte) []byte {
	return func(full, dst []byte) []byte {
		return (&wire.PathWatchRequest{Path: full, Watch: w != nil}).Append(dst)
	}
}

func plainRecord(full, dst []byte) []byte { return (&wire.PathRequest{Path: full}).Append(dst) }

// Get returns the data of a znode. It is nil if the znode was created without data.
func (c *Client) Get(ctx context.Context, path string) ([]byte, Stat, error) {
	return c.get(ctx, path, nil)
}

func (c *Client) get(ctx context.Context, path string, w *watchIntent) ([]byte, Stat, error) {
	var res wire.DataResponse
	err := c.pathCall(ctx, "get", path, wire.OpGetData, w, watchRecord(w), res.Decode)
	return res.Data, res.Stat, err
}

// Exists returns the Stat of a znode and whether it exists.
func (c *Client) Exists(ctx context.Context, path string) (Stat, bool, error) {
	return c.exists(ctx, path, nil)
}

func (c *Client) exists(ctx context.Context, path string, w *watchIntent) (Stat, bool, error) {
	var stat Stat
	err := c.pathCall(ctx, "exists", path, wire.OpExists, w, watchRecord(w), stat.Decode)
	if errors.Is(err, ErrNoNode) {
		return Stat{}, false, nil
	}
	return stat, err == nil, err
}

// Set replaces the data of a znode if its version is the given one.
func (c *Client) Set(ctx context.Context, path string, data []byte, version int32) (Stat, error) {
	var stat Stat
	err := c.pathCall(ctx, "set", path, wire.OpSetData, nil, func(full, dst []byte) []byte {
		return (&wire.SetDataRequest{Path: full, Data: data, Version: version}).Append(dst)
	}, stat.Decode)
	return stat, err
}

// Put replaces the data of a znode, or creates the znode if it is missing. The returned Stat.Version is 0 if Put has
// created the znode. The options apply only to a new znode: an existing one keeps its kind, its owner and its ACL. The
// mode must not be sequential.
//
// Other clients may create or delete the znode at the same time, and the last write wins. Put creates the znode
// together with its data, so no reader sees it empty in between.
func (c *Client) Put(ctx context.Context, path string, data []byte, o CreateOptions) (Stat, error) {
	if o.Mode.Sequential() {
		return Stat{}, &OpError{"put", path, ErrBadArguments}
	}
	// The protocol has no operation that both creates and sets. The loop repeats only if another client has created the
	// znode in between.
	for {
		stat, err := c.Set(ctx, path, data, AnyVersion)
		if !errors.Is(err, ErrNoNode) {
			return stat, err
		}
		_, stat, err = c.Create2(ctx, path, data, o)
		if !errors.Is(err, ErrNodeExists) {
			return stat, err
		}
	}
}

// Delete removes a znode without children if its version matches.
func (c *Client) Delete(ctx context.Context, path string, version int32) error {
	c.deletions.announce(path)
	return c.pathCall(ctx, "delete", path, wire.OpDelete, nil, func(full, dst []byte) []byte {
		return (&wire.PathVersionRequest{Path: full, Version: version}).Append(dst)
	}, nil)
}

// Children returns the names of a znode's children, sorted.
func (c *Client) Children(ctx context.Context, path string) ([]string, error) {
	names, _, err := c.children(ctx, path, nil)
	return names, err
}

// Children2 is Children, and also returns the Stat of the znode.
func (c *Client) Children2(ctx context.Context, path string) ([]string, Stat, error) {
	return c.children(ctx, path, nil)
}

func (c *Client) children(ctx context.Context, path string, w *watchIntent) ([]string, Stat, error) {
	var res wire.StringsResponse
	err := c.pathCall(ctx, "children", path, wire.OpGetChildren2, w, watchRecord(w), res.DecodeStat)
	if err != nil {
		return nil, Stat{}, err
	}
	return sorted(res.Names), res.Stat, nil
}

// GetEphemerals returns the ephemeral znodes of this session whose paths start
// with prefix, which may be empty or end anywhere in a name.
func (c *Client) GetEphemerals(ctx context.Context, prefix string) ([]string, error) {
	if prefix == "/" {
		prefix = ""
	}
	req := c.newRequest(wire.OpGetEphemerals)
	req.frame = plainRecord([]byte(c.opt.Chroot+prefix), req.frame)
	var res wire.StringsResponse
	if err := c.call(ctx, "getEphemerals", prefix, req, res.Decode); err != nil {
		return nil, err
	}
	paths := sorted(res.Names)
	inside := paths[:0]
	for _, p := range paths {
		if stripped := c.stripChroot(p); c.opt.Chroot == "" || stripped != p {
			inside = append(inside, stripped)
		}
	}
	return inside, nil
}

// GetAllChildrenNumber returns the number of znodes below path, at any depth.
func (c *Client) GetAllChildrenNumber(ctx context.Context, path string) (int, error) {
	var res wire.IntResponse
	err := c.pathCall(ctx, "getAllChildrenNumber", path, wire.OpGetAllChildrenNumber, nil, plainRecord, res.Decode)
	return int(res.Value), err
}

// Sync makes later reads of this client see everything that was committed before it.
func (c *Client) Sync(ctx context.Context, path string) error {
	return c.pathCall(ctx, "sync", path, wire.OpSync, nil, plainRecord, nil)
}

// GetConfig returns the configuration of the ensemble. The chroot does not matter.
func (c *Client) GetConfig(ctx context.Context) ([]byte, Stat, error) { return c.config(ctx, nil) }

// GetConfigW is GetConfig, plus a watch for the next change.
func (c *Client) GetConfigW(ctx context.Context) ([]byte, Stat, <-chan Event, error) {
	w := &watchIntent{kind: watchData}
	data, stat, err := c.config(ctx, w)
	return data, stat, w.channel(err), err
}

func (c *Client) config(ctx context.Context, w *watchIntent) ([]byte, Stat, error) {
	const path = "/zookeeper/config"
	req := c.newRequest(wire.OpGetData)
	req.frame = watchRecord(w)([]byte(path), req.frame)
	if w != nil {
		w.path, w.sink = path, newSink(path, 0)
		req.watch = w
	}
	var res wire.DataResponse
	err := c.call(ctx, "config", path, req, res.Decode)
	return res.Data, res.Stat, err
}
