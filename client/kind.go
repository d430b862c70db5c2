package client

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Kind returns how a znode was created, which its Stat does not show: ModePersistent, ModeEphemeral, ModeContainer, or
// ModeTTL with its time to live. The client must be allowed to read the znode and its parent. ZooKeeper returns ErrUnsupported.
func (c *Client) Kind(ctx context.Context, znode string) (mode CreateMode, ttl time.Duration, err error) {
	const op = "kind"
	full, err := c.full(op, znode)
	if err != nil {
		return 0, 0, err
	}
	if full == "/" {
		return ModePersistent, 0, nil
	}
	name := path.Base(full)
	req := c.newRequest(wire.OpListPage)
	req.needs = wire.ExtensionsOf(wire.OpListPage)
	rec := wire.ListPageRequest{
		Path:   []byte(path.Dir(full)),
		Prefix: []byte(name),
		After:  []byte{},
		Limit:  1,
		Flags:  wire.PageStats | wire.PageKinds,
	}
	req.frame = rec.Append(req.frame)
	var res wire.ListPageResponse
	err = c.call(ctx, op, znode, req, res.Decode)
	if errors.Is(err, ErrBadArguments) { // the server does not know the flag
		return 0, 0, &OpError{op, znode, ErrUnsupported}
	}
	if err != nil {
		return 0, 0, err
	}
	for e := range res.Entries.All {
		switch kind := e.Stat.EphemeralOwner; {
		case string(e.Name) != name:
		case !e.HasStat:
			return 0, 0, &OpError{op, znode, ErrNoAuth}
		case kind == wire.PageKindEphemeral:
			return ModeEphemeral, 0, nil
		case kind == wire.PageKindContainer:
			return ModeContainer, 0, nil
		case kind > 0:
			return ModeTTL, time.Duration(kind) * time.Millisecond, nil
		default:
			return ModePersistent, 0, nil
		}
	}
	return 0, 0, &OpError{op, znode, ErrNoNode}
}

// ListAllWithKinds returns the names that ListAll does. It also returns the modes of the children that are containers or
// have a TTL, by their names, as far as the client may read them. It returns ErrUnsupported where Kind does.
func (c *Client) ListAllWithKinds(ctx context.Context, znode string) (names []string, modes map[string]CreateMode, _ error) {
	fetch := func(o PageOptions) (Page, error) {
		req := c.newRequest(wire.OpListPage)
		req.needs = wire.ExtensionsOf(wire.OpListPage)
		return c.listPage(ctx, znode, o, wire.PageKinds, req)
	}
	modes = map[string]CreateMode{}
	for page, err := range pages(PageOptions{Stats: true}, fetch) {
		if errors.Is(err, ErrBadArguments) { // the server does not know the flag
			return nil, nil, &OpError{"list", znode, ErrUnsupported}
		}
		if err != nil {
			return nil, nil, err
		}
		for _, child := range page.Children {
			names = append(names, child.Name)
			switch kind := child.Stat.EphemeralOwner; {
			case kind == wire.PageKindContainer:
				modes[child.Name] = ModeContainer
			case kind > 0:
				modes[child.Name] = ModeTTL
			}
		}
	}
	return names, modes, nil
}
