package page

import (
	"context"
	"errors"
	"net/http"
	"path"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/client"
)

// pageLength is the number of children per request.
const pageLength = 200

type child struct {
	Name  string `json:"name"`
	Path  string `json:"path,omitempty"`  // only in a lock, whose participants may be in another folder
	Stat  *stat  `json:"stat,omitempty"`  // nil unless the client may read the znode
	Place int    `json:"place,omitempty"` // its position in the queue of a lock, from 1
	// Participant is the name that a contender for a lock has stored, such as host:pid.
	Participant string `json:"participant,omitempty"`
	OfHolder    bool   `json:"of_holder,omitempty"` // see takeHoldersReadLocks
	kind
}

// kind says when the servers delete a znode that is not ephemeral. A stat does not show that.
type kind struct {
	Container bool  `json:"container,omitempty"`
	TTL       int64 `json:"ttl_ms,omitempty"`
}

// kindOf returns the kind of a znode. It returns the zero kind if the znode has been deleted, or if the client may not
// read its parent.
func kindOf(ctx context.Context, c *client.Client, znode string) (kind, error) {
	mode, ttl, err := c.Kind(ctx, znode)
	if isNoNodeOrNoAuth(err) || errors.Is(err, client.ErrUnsupported) {
		return kind{}, nil
	}
	return kind{Container: mode == client.ModeContainer, TTL: ttl.Milliseconds()}, err
}

func isNoNodeOrNoAuth(err error) bool {
	return errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNoAuth)
}

// listing is a page of a znode's children.
type listing struct {
	Children []child `json:"children"`
	More     bool    `json:"more"`
	Count    int32   `json:"count"` // the number of all children, not only those on this page
	Lock     *lock   `json:"lock,omitempty"`
	Note     string  `json:"note,omitempty"` // for a lock whose holders cannot be told
}

// listChildren returns a listing. Finding the kinds takes one request for each child, so the browser asks for them only
// when it sees new children. A page begins after a name, but that of a lock after a number of rows.
func listChildren(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	dir := r.FormValue("path")
	prefix, after := r.FormValue("prefix"), r.FormValue("after")
	list, err := listPage(ctx, c, dir, prefix, after)
	first := list // whether dir is a lock must not depend on the page or the filter
	if err == nil && list.Count <= queueMax && prefix+after != "" {
		first, err = listPage(ctx, c, dir, "", "")
	}
	if err == nil {
		list.Note, err = noteOnCuratorSemaphore(ctx, c, dir, first.Children)
	}
	if err == nil && list.Note == "" && list.Count <= queueMax && slices.ContainsFunc(first.Children, looksLikeParticipant) {
		skip, _ := strconv.Atoi(r.FormValue("skip")) // 0 after an error
		err = list.convertToLockQueue(ctx, c, dir, prefix, skip)
	}
	if err != nil || !r.Form.Has("kinds") {
		return list, err
	}
	for i := range list.Children {
		if entry := &list.Children[i]; entry.Stat != nil && entry.Stat.Owner == "" {
			if entry.kind, err = kindOf(ctx, c, path.Join(dir, entry.Name)); err != nil {
				return nil, err
			}
		}
	}
	return list, nil
}

func listPage(ctx context.Context, c *client.Client, dir, prefix, after string) (listing, error) {
	page, err := c.ListPage(ctx, dir, client.PageOptions{Prefix: prefix, After: after, Limit: pageLength, Stats: true})
	list := listing{Children: []child{}, More: page.More, Count: page.Stat.NumChildren}
	for _, listed := range page.Children {
		list.Children = append(list.Children, childOf(listed))
	}
	return list, err
}

func childOf(listed client.Child) child {
	entry := child{Name: listed.Name}
	if listed.HasStat {
		entry.Stat = new(statForJSON(&listed.Stat))
	}
	return entry
}
