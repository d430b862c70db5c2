package page

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/textfile"
)

// exportMax is how many bytes of data the page exports. The command line has no limit.
const exportMax = 16 << 20

var (
	errExport = errors.New("this subtree is too large for the page; use 'zabkeeper export'")
	errImport = errors.New("this import is too large for the page; use 'zabkeeper import'")
	errStale  = errors.New("the tree has changed since you read the differences; import again")
)

func exportSubtree(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	nodes, size, denied := []*subtree.Node{}, 0, []string{}
	warning, err := subtree.ExportWithWarning(ctx, c, r.FormValue("path"), func(n *subtree.Node) error {
		size += len(n.Path) + len(n.Bytes)
		if n.Text != nil {
			size += len(*n.Text)
		}
		if nodes = append(nodes, n); size > exportMax {
			return errExport
		}
		return nil
	}, func(path string) { denied = append(denied, path) })
	return map[string]any{"nodes": nodes, "denied": denied, "warning": warning}, err
}

// importSubtree answers with the changes that an import would make. When the browser sends their
// digest, it makes exactly these, in one transaction.
func importSubtree(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	query := r.URL.Query()
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, dataMax))
	if err != nil {
		return nil, errImport
	}
	changes, ops := []*subtree.Change{}, client.Ops{}
	var counters subtree.Counters
	err = counters.CompareBatches(ctx, c, query.Get("path"), textfile.NewStrictReader(bytes.NewReader(body)), func(batch []*subtree.Change) error {
		changes = append(changes, batch...)
		for _, change := range batch {
			change.AddTo(&ops)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(changes)
	if err != nil {
		return nil, fmt.Errorf("describe the changes: %w", err)
	}
	sum := sha256.Sum256(encoded)
	digest := hex.EncodeToString(sum[:])
	if !query.Has("apply") {
		return map[string]any{"changes": changes, "digest": digest}, nil
	}
	if query.Get("apply") != digest {
		return nil, errStale
	}
	if _, err = c.Multi(ctx, &ops); err != nil {
		return nil, err
	}
	var raiseErr error
	if err := counters.Raise(ctx, c, func(err error) { raiseErr = fmt.Errorf("the nodes were imported, but %w", err) }); err != nil {
		return nil, err
	}
	return nil, raiseErr
}
