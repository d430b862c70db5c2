package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Ops builds the operations of a Multi. The zero value is empty and ready to use.
// The methods return the receiver, so that calls can be chained.
type Ops struct {
	list   []op
	sender *Client // see SendWith
}

// op is one operation of Ops or Reads. Only the fields that its code needs are set.
type op struct {
	code    wire.OpCode // 0 for a create: its options determine the code
	path    string
	data    []byte
	version int32
	czxid   int64
	limit   int
	create  CreateOptions
}

// Create adds a create operation.
func (o *Ops) Create(path string, data []byte, options CreateOptions) *Ops {
	o.list = append(o.list, op{path: path, data: data, create: options})
	return o
}

// Set adds an operation that replaces the data of a znode.
func (o *Ops) Set(path string, data []byte, version int32) *Ops {
	o.list = append(o.list, op{code: wire.OpSetData, path: path, data: data, version: version})
	return o
}

// Delete adds a delete operation.
func (o *Ops) Delete(path string, version int32) *Ops {
	o.list = append(o.list, op{code: wire.OpDelete, path: path, version: version})
	return o
}

// Check adds the condition that a znode exists and has the given version.
func (o *Ops) Check(path string, version int32) *Ops {
	o.list = append(o.list, op{code: wire.OpCheck, path: path, version: version})
	return o
}

// CheckNotExists adds the condition that path does not exist. It needs
// ExtCheckNotExists; without it, Multi returns ErrUnsupported.
func (o *Ops) CheckNotExists(path string) *Ops {
	o.list = append(o.list, op{code: wire.OpCheckNotExists, path: path})
	return o
}

// CheckCzxid adds the condition that the znode is still the one that was created
// by transaction czxid (Stat.Czxid), and has the given version. It needs ExtCheckCzxid.
func (o *Ops) CheckCzxid(path string, czxid int64, version int32) *Ops {
	o.list = append(o.list, op{code: wire.OpCheckCzxid, path: path, czxid: czxid, version: version})
	return o
}

// DeleteRecursive adds the deletion of a znode and everything below it; see
// Client.DeleteRecursive.
func (o *Ops) DeleteRecursive(path string, version int32, limit int) *Ops {
	o.list = append(o.list, op{code: wire.OpDeleteRecursive, path: path, version: version, limit: limit})
	return o
}

// Append adds all operations of another Ops, and takes over its SendWith.
func (o *Ops) Append(other *Ops) *Ops {
	o.list = append(o.list, other.list...)
	o.sender = cmp.Or(other.sender, o.sender)
	return o
}

// SendWith makes Multi send all operations in the session of c, whichever client Multi is called on. It is for code
// that adds operations to its caller's transaction, and needs another login for them. Afterwards, Multi calls Sync on
// the client that it was called on, so that the caller sees these writes even if its own server lags.
func (o *Ops) SendWith(c *Client) *Ops {
	o.sender = c
	return o
}

// Len returns the number of operations.
func (o *Ops) Len() int { return len(o.list) }

// Reads builds the reads of a MultiRead. The zero value is empty and ready to use.
type Reads struct{ list []op }

// Get adds a read of a znode's data.
func (o *Reads) Get(path string) *Reads {
	o.list = append(o.list, op{code: wire.OpGetData, path: path})
	return o
}

// Children adds a read of the names of a znode's children.
func (o *Reads) Children(path string) *Reads {
	o.list = append(o.list, op{code: wire.OpGetChildren, path: path})
	return o
}

// Result is the result of one operation. Only the fields that apply to it are set. The comment on each field names the
// operations that set it.
type Result struct {
	Path     string   // Create
	Stat     Stat     // Create, Set, Get
	Data     []byte   // Get
	Children []string // Children, sorted
	Count    int      // znodes deleted by DeleteRecursive, or created by Create with Parents
	Err      error    // why this operation failed or was not carried out
}

// Multi carries out all operations atomically, or none. If one fails, the error
// names its path, and every Result has an Err.
func (c *Client) Multi(ctx context.Context, o *Ops) ([]Result, error) {
	if o.sender != nil && o.sender != c {
		results, err := o.sender.Multi(ctx, o)
		// Ignore an error of Sync, because it must not hide the transaction's outcome.
		_ = c.Sync(ctx, "/")
		return results, err
	}
	req := c.newRequest(wire.OpMulti)
	for i := range o.list {
		var err error
		if err = c.appendOp(req, &o.list[i]); err != nil {
			return nil, &OpError{"multi", o.list[i].path, err}
		}
		switch op := &o.list[i]; op.code {
		case wire.OpDelete:
			c.deletions.announce(op.path)
		case wire.OpDeleteRecursive:
			c.deletions.announceSubtree(op.path)
		default:
		}
	}
	results, err := c.multi(ctx, "multi", req, o.list)
	if failed := firstFailure(results); failed >= 0 {
		path := o.list[failed].path
		creates := o.list[failed].code == 0
		err = &OpError{"multi", path, c.explainMissingChroot(ctx, path, creates, results[failed].Err)}
		for i := range failed { // servers report no error for the operations before the failed one
			results[i].Err = wire.ErrRuntimeInconsistency
		}
	}
	return results, err
}

// MultiRead carries out all reads on one consistent state. Each Result has its own error.
func (c *Client) MultiRead(ctx context.Context, o *Reads) ([]Result, error) {
	return c.multiRead(ctx, o, c.newRequest(wire.OpMultiRead))
}

func (c *Client) multiRead(ctx context.Context, o *Reads, req *request) ([]Result, error) {
	for _, r := range o.list {
		full, err := c.full("multiRead", r.path)
		if err != nil {
			return nil, err
		}
		req.frame = wire.AppendMultiOp(req.frame, r.code)
		req.frame = (&wire.PathWatchRequest{Path: []byte(full)}).Append(req.frame)
	}
	return c.multi(ctx, "multiRead", req, o.list)
}

// appendOp appends one operation to a multi, and notes the extensions that it needs.
func (c *Client) appendOp(req *request, o *op) error {
	full := []byte(c.chrooted(o.path))
	code, rec := o.code, wire.CreateRequest{}
	if code == 0 {
		var err error
		if code, rec, err = o.create.record(c, o.path, o.data); err != nil {
			return err
		}
		rec.Path = full
	} else if wire.CheckPath(o.path) != wire.OK {
		return errPath
	}
	req.needs |= wire.ExtensionsOf(code)
	dst := wire.AppendMultiOp(req.frame, code)
	switch code {
	case wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents:
		dst = appendCreate(dst, code, &rec)
	case wire.OpSetData:
		dst = (&wire.SetDataRequest{Path: full, Data: o.data, Version: o.version}).Append(dst)
	case wire.OpCheckNotExists:
		dst = plainRecord(full, dst)
	case wire.OpCheckCzxid:
		dst = (&wire.CheckCzxidRequest{Path: full, Czxid: o.czxid, Version: o.version}).Append(dst)
	case wire.OpDeleteRecursive:
		if o.limit < 0 || o.limit > DeleteLimitMax {
			return ErrBadArguments
		}
		dst = (&wire.DeleteRecursiveRequest{Path: full, Version: o.version, Limit: int32(o.limit)}).Append(dst)
	default:
		dst = (&wire.PathVersionRequest{Path: full, Version: o.version}).Append(dst)
	}
	req.frame = dst
	return nil
}

// firstFailure returns the index of the first result with an error, or -1.
func firstFailure(results []Result) int {
	return slices.IndexFunc(results, func(r Result) bool { return r.Err != nil })
}

// multi sends req, which has the operations ops. If an operation fails, the error is only in that operation's Result.
func (c *Client) multi(ctx context.Context, name string, req *request, ops []op) ([]Result, error) {
	start := c.startRequest()
	results, err := c.doMulti(ctx, req, len(ops))
	path, outcome := "", err
	if len(ops) > 0 {
		path = ops[0].path
	}
	if failed := firstFailure(results); failed >= 0 && name != "multiRead" {
		outcome = results[failed].Err
	}
	c.reportRequest(ctx, name, path, start, outcome)
	if err != nil {
		return nil, &OpError{Op: name, Err: err}
	}
	return results, nil
}

func (c *Client) doMulti(ctx context.Context, req *request, ops int) ([]Result, error) {
	req.frame = wire.AppendMultiEnd(req.frame)
	body, err := c.do(ctx, req)
	if err != nil {
		return nil, err
	}
	var results []Result
	err = wire.DecodeMultiResponse(body, func(res *wire.MultiResult) {
		r := Result{Stat: res.Stat, Data: res.Data, Count: int(res.Count), Err: res.Err.Err()}
		if res.Path != nil {
			r.Path = c.stripChroot(string(res.Path))
		}
		if res.Type == wire.OpGetChildren {
			r.Children = sorted(res.Children)
		}
		results = append(results, r)
	})
	if err != nil || len(results) != ops {
		return nil, ErrProtocol
	}
	return slices.Clip(results), nil
}
