package client

import (
	"context"
	"errors"
	"iter"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Linearizable provides reads that see every write that was acknowledged to any client before the read was sent. They
// need ExtLinearizable. With ZooKeeper they return ErrUnsupported, because its sync does not guarantee that much.
type Linearizable struct{ c *Client }

// Linearizable returns linearizable reads over c's session.
func (c *Client) Linearizable() Linearizable { return Linearizable{c} }

// newLinearizable returns a request that wraps op in a linearizable read.
func (c *Client) newLinearizable(op wire.OpCode) *request {
	req := c.newRequest(wire.OpLinearizable)
	req.needs = wire.ExtensionsOf(wire.OpLinearizable, op)
	req.frame = wire.AppendInt(req.frame, int32(op))
	return req
}

func (l Linearizable) read(ctx context.Context, name, path string, op wire.OpCode, decode func(*wire.Reader)) error {
	full, err := l.c.full(name, path)
	if err != nil {
		return err
	}
	req := l.c.newLinearizable(op)
	req.frame = watchRecord(nil)([]byte(full), req.frame)
	return l.c.call(ctx, name, path, req, decode)
}

// Get is the linearizable form of Client.Get.
func (l Linearizable) Get(ctx context.Context, path string) ([]byte, Stat, error) {
	var res wire.DataResponse
	err := l.read(ctx, "get", path, wire.OpGetData, res.Decode)
	return res.Data, res.Stat, err
}

// Exists is the linearizable form of Client.Exists.
func (l Linearizable) Exists(ctx context.Context, path string) (Stat, bool, error) {
	var stat Stat
	err := l.read(ctx, "exists", path, wire.OpExists, stat.Decode)
	if errors.Is(err, ErrNoNode) {
		return Stat{}, false, nil
	}
	return stat, err == nil, err
}

// Children is the linearizable form of Client.Children2.
func (l Linearizable) Children(ctx context.Context, path string) ([]string, Stat, error) {
	var res wire.StringsResponse
	if err := l.read(ctx, "children", path, wire.OpGetChildren2, res.DecodeStat); err != nil {
		return nil, Stat{}, err
	}
	return sorted(res.Names), res.Stat, nil
}

// ListPage is the linearizable form of Client.ListPage. Unlike that method, it has no fallback for servers that lack
// the extension.
func (l Linearizable) ListPage(ctx context.Context, path string, o PageOptions) (Page, error) {
	return l.c.listPage(ctx, path, o, 0, l.c.newLinearizable(wire.OpListPage))
}

// Pages is the linearizable form of Client.Pages, with no fallback either. Each page is linearizable by itself.
func (l Linearizable) Pages(ctx context.Context, path string, o PageOptions) iter.Seq2[Page, error] {
	return pages(o, func(o PageOptions) (Page, error) { return l.ListPage(ctx, path, o) })
}

// MultiRead is the linearizable form of Client.MultiRead.
func (l Linearizable) MultiRead(ctx context.Context, o *Reads) ([]Result, error) {
	return l.c.multiRead(ctx, o, l.c.newLinearizable(wire.OpMultiRead))
}
