package client

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// PageOptions says which children to list. The zero value lists all of them.
type PageOptions struct {
	Prefix string // only names with this prefix
	After  string // only names that sort after this one
	Limit  int    // children per page; 0 means as many as fit into a reply
	Stats  bool   // include the Stat of every child
}

// Child is one entry of a Page. It has a Stat if PageOptions.Stats was set and the
// client is allowed to read the child.
type Child struct {
	Name    string
	HasStat bool
	Stat    Stat
}

// Page is part of a znode's list of children, sorted by name bytewise. More reports
// whether others follow. Stat is the parent's.
type Page struct {
	Children []Child
	More     bool
	Stat     Stat
}

// ListPage returns one page of a znode's children. If the server does not have the extension, ListPage reads the whole
// list, and each Stat separately. So use Pages for more than one page.
func (c *Client) ListPage(ctx context.Context, path string, o PageOptions) (page Page, err error) {
	for page, err = range c.Pages(ctx, path, o) {
		break
	}
	return page, err
}

// Pages iterates over the pages of a znode's children, of which there is at least one. It fetches a page only when the
// loop needs it. If the server does not have the extension, Pages reads the whole list once. An error ends the loop.
func (c *Client) Pages(ctx context.Context, path string, o PageOptions) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		var whole *fullList
		pages(o, func(o PageOptions) (Page, error) {
			if whole == nil {
				req := c.newRequest(wire.OpListPage)
				req.needs = wire.ExtensionsOf(wire.OpListPage)
				if page, err := c.listPage(ctx, path, o, 0, req); !errors.Is(err, ErrUnsupported) {
					return page, err
				}
				names, stat, err := c.Children2(ctx, path)
				if err != nil {
					return Page{}, err
				}
				whole = &fullList{path, names, stat}
			}
			return c.pageOf(ctx, whole, o)
		})(yield)
	}
}

// pages iterates over the pages that fetch returns, each of which begins after the one before it.
func pages(first PageOptions, fetch func(PageOptions) (Page, error)) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		for o := first; ; {
			page, err := fetch(o)
			if err != nil || !page.More {
				yield(page, err)
				return
			}
			o.After = page.Children[len(page.Children)-1].Name // first, because the loop may reorder the page
			if !yield(page, nil) {
				return
			}
		}
	}
}

func (c *Client) listPage(ctx context.Context, path string, o PageOptions, flags int32, req *request) (Page, error) {
	full, err := c.full("list", path)
	if err != nil {
		return Page{}, err
	}
	if o.Limit < 0 || o.Limit > math.MaxInt32 {
		return Page{}, &OpError{"list", path, ErrBadArguments}
	}
	rec := wire.ListPageRequest{Path: []byte(full), Prefix: []byte(o.Prefix),
		After: []byte(o.After), Limit: int32(o.Limit), Flags: flags}
	if o.Stats {
		rec.Flags |= wire.PageStats
	}
	req.frame = rec.Append(req.frame)
	var res wire.ListPageResponse
	if err = c.call(ctx, "list", path, req, res.Decode); err != nil {
		return Page{}, err
	}
	page := Page{More: res.More, Stat: res.Stat, Children: make([]Child, 0, res.Entries.Len())}
	for e := range res.Entries.All {
		page.Children = append(page.Children, Child{Name: string(e.Name), HasStat: e.HasStat, Stat: e.Stat})
	}
	// An empty page with More set would make the caller ask for the same page forever.
	if page.More && len(page.Children) == 0 {
		return Page{}, &OpError{"list", path, ErrProtocol}
	}
	return page, nil
}

// fullList has all children of a znode, sorted, as a server without the extension returns them.
type fullList struct {
	path  string
	names []string
	stat  Stat
}

// pageOf cuts a page out of the list.
func (c *Client) pageOf(ctx context.Context, whole *fullList, o PageOptions) (_ Page, err error) {
	for {
		page := cutPage(whole.names, o)
		page.Stat = whole.stat
		if !o.Stats || len(page.Children) == 0 {
			return page, nil
		}
		o.After = page.Children[len(page.Children)-1].Name
		if page.Children, err = c.withStats(ctx, whole.path, page.Children); err != nil {
			return Page{}, err
		}
		// If all children of this page were deleted in the meantime, cut the next page. An empty page would give the
		// caller no name for After.
		if len(page.Children) > 0 || !page.More {
			return page, nil
		}
	}
}

// cutPage returns the page that o selects from a sorted list, without any Stat.
func cutPage(names []string, o PageOptions) (page Page) {
	first, found := slices.BinarySearch(names, o.After)
	if found {
		first++
	}
	for _, name := range names[first:] {
		if !strings.HasPrefix(name, o.Prefix) {
			continue
		}
		page.More = o.Limit > 0 && len(page.Children) == o.Limit
		if page.More {
			break
		}
		page.Children = append(page.Children, Child{Name: name})
	}
	return page
}

// withStats reads the Stat of each child, and returns those that still exist.
func (c *Client) withStats(ctx context.Context, path string, children []Child) ([]Child, error) {
	err := parallel.UntilError(len(children), requestsAtOnce, func(i int) (err error) {
		child := &children[i]
		child.Stat, child.HasStat, err = c.Exists(ctx, zpath.Child(path, child.Name))
		if errors.Is(err, ErrNoAuth) {
			return nil
		}
		// The child was deleted in the meantime. Drop it, because a child without a Stat would look unreadable.
		if !child.HasStat {
			*child = Child{}
		}
		return err
	})
	return slices.DeleteFunc(children, func(child Child) bool { return child.Name == "" }), err
}

// AllChildren iterates over a znode's children. It fetches each page, of up to PageOptions.Limit children, only when
// the loop needs it. A child that exists during the whole iteration is listed exactly once; one that is created or
// deleted in the meantime may be missing. An error ends the loop.
func (c *Client) AllChildren(ctx context.Context, path string, o PageOptions) iter.Seq2[Child, error] {
	return func(yield func(Child, error) bool) {
		for page, err := range c.Pages(ctx, path, o) {
			if err != nil {
				yield(Child{}, err)
				return
			}
			for _, child := range page.Children {
				if !yield(child, nil) {
					return
				}
			}
		}
	}
}

// ListAll returns the names of a znode's children, sorted, and its Stat. Unlike Children2 it reads pages, so
// that it can list any number of children; changes between two pages may be missing, as with AllChildren.
func (c *Client) ListAll(ctx context.Context, path string) ([]string, Stat, error) {
	names := []string{}
	var stat Stat
	for page, err := range c.Pages(ctx, path, PageOptions{}) {
		if err != nil {
			return nil, Stat{}, err
		}
		for _, child := range page.Children {
			names = append(names, child.Name)
		}
		stat = page.Stat
	}
	return names, stat, nil
}
