package page

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// errRequest is wrapped by the errors for malformed requests, which the page's own script never sends.
var errRequest = errors.New("bad request")

var errDeleted = errors.New("nothing was saved, because the znode has been deleted")

// dataMax is the maximum data of a node with a server's default settings.
const dataMax = 1 << 20

// stat is the stat of a node for the page. 64-bit numbers are text, because JavaScript cannot represent them
// exactly.
type stat struct {
	Created  int64  `json:"created"` // ms since 1970
	Changed  int64  `json:"changed"`
	Czxid    string `json:"czxid"`
	Mzxid    string `json:"mzxid"`
	Pzxid    string `json:"pzxid"`
	Version  int32  `json:"version"`
	ACL      int32  `json:"acl_version"`
	Owner    string `json:"owner,omitempty"` // the session of an ephemeral node
	Length   int32  `json:"length"`
	Children int32  `json:"children"`
}

func statForJSON(s *client.Stat) stat {
	hex := func(n int64) string { return "0x" + strconv.FormatUint(uint64(n), 16) }
	out := stat{s.Ctime, s.Mtime, hex(s.Czxid), hex(s.Mzxid), hex(s.Pzxid), s.Version, s.Aversion, "",
		s.DataLength, s.NumChildren}
	if s.EphemeralOwner != 0 {
		out.Owner = hex(s.EphemeralOwner)
	}
	return out
}

type node struct {
	Data []byte   `json:"data"` // in base64
	Stat stat     `json:"stat"`
	ACL  []string `json:"acl"`
	kind
	// Reserved is set for the znodes that no client can delete.
	Reserved bool `json:"reserved,omitempty"`
	// Participant is set for a znode in the queue of a lock. It was created when its client joined, which may be long before it got the lock.
	Participant bool `json:"participant,omitempty"`
}

// isReserved reports whether a znode belongs to the servers.
func isReserved(path string) bool {
	return slices.Contains([]string{"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}, path)
}

func readNode(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	path := r.FormValue("path")
	data, s, err := c.Get(ctx, path)
	if err != nil {
		return nil, err
	}
	n := node{Data: data, Stat: statForJSON(&s), Reserved: isReserved(path)}
	n.Participant = looksLikeParticipant(child{Name: path[strings.LastIndexByte(path, '/')+1:], Stat: &n.Stat})
	if n.kind, err = kindOf(ctx, c, path); err != nil {
		return nil, err
	}
	acl, _, err := c.GetACL(ctx, path)
	n.ACL = formatACL(acl)
	return n, err
}

// readStat tells the browser cheaply whether a node has changed.
func readStat(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	s, found, err := c.Exists(ctx, r.FormValue("path"))
	if err == nil && !found {
		err = client.ErrNoNode
	}
	return statForJSON(&s), err
}

// expectedVersion returns the version of a znode that the browser has seen. If the browser also sends the znode's czxid,
// and the znode has since been deleted and created again, it returns ErrNodeReplaced. The version alone cannot show
// that, because a new znode starts at version 0 again.
func expectedVersion(ctx context.Context, c *client.Client, r *http.Request) (int32, error) {
	seen, err := parseVersionParam(r)
	if err != nil || r.FormValue("czxid") == "" {
		return seen, err
	}
	_, now, err := c.GetACL(ctx, r.FormValue("path")) // unlike Exists, this also works with only ADMIN
	if err == nil && statForJSON(&now).Czxid != r.FormValue("czxid") {
		return 0, client.ErrNodeReplaced
	}
	if errors.Is(err, client.ErrNoNode) {
		return 0, errDeleted
	}
	return seen, err
}

func parseVersionParam(r *http.Request) (int32, error) {
	n, err := strconv.ParseInt(r.FormValue("version"), 10, 32)
	if err != nil {
		return 0, fmt.Errorf("%w: version %q", errRequest, r.FormValue("version"))
	}
	return int32(n), nil
}

// createOrSetNode creates a node, or changes it if it still has the given version.
func createOrSetNode(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	path, create := r.URL.Query().Get("path"), r.URL.Query().Has("create")
	data, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, dataMax))
	if err != nil {
		return nil, client.ErrTooLarge
	}
	if create {
		return nil, createNode(ctx, c, path, data, r.URL.Query()["acl"])
	}
	seen, err := expectedVersion(ctx, c, r)
	if err != nil {
		return nil, err
	}
	_, err = c.Set(ctx, path, data, seen)
	return nil, markUnknownOutcome(err)
}

// createNode gives the new node the default ACL if there are no entries.
func createNode(ctx context.Context, c *client.Client, path string, data []byte, entries []string) error {
	acl, err := parseUserEnteredACL(entries)
	if len(entries) == 0 {
		acl, err = defaultACL(ctx, c, path)
	}
	if err != nil {
		return err
	}
	_, err = c.Create(ctx, path, data, client.CreateOptions{ACL: acl})
	// Replace the client library's error, whose advice is meant for Go programs.
	if errors.Is(err, client.ErrNoNode) {
		return missingParentError(path)
	}
	return markUnknownOutcome(err)
}

func missingParentError(path string) error {
	return &client.OpError{Op: "create below", Path: wire.Parent(path), Err: client.ErrNoNode}
}

func deleteNode(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	seen, err := expectedVersion(ctx, c, r)
	if err != nil {
		return nil, err
	}
	return nil, markUnknownOutcome(c.Delete(ctx, r.FormValue("path"), seen))
}
