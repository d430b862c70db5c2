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
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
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
	gaps, err := subtree.ExportWithGaps(ctx, c, r.FormValue("path"), func(n *subtree.Node) error {
		size += len(n.Path) + len(n.Bytes)
		if n.Text != nil {
			size += len(*n.Text)
		}
		nodes = append(nodes, n)
		if size > exportMax {
			return errExport
		}
		return nil
	}, func(path string) { denied = append(denied, path) })
	lastLine := subtree.LastLine
	if len(denied) > 0 || gaps.Digests != "" {
		lastLine = ""
	}
	return map[string]any{
		"first_line": subtree.FirstLine,
		"nodes":      nodes,
		"last_line":  lastLine,
		"denied":     denied,
		"warning":    "", // programs may read the fields of a released route
		"digests":    gaps.Digests,
		"ephemerals": gaps.Ephemerals,
	}, err
}

// importSubtree responds with the changes that an import would make, and their digest. When the browser repeats the
// request with that digest, importSubtree makes exactly those changes, in one transaction.
func importSubtree(ctx context.Context, c *client.Client, r *http.Request) (_ any, err error) {
	query := r.URL.Query()
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, dataMax))
	if err != nil {
		return nil, errImport
	}
	var warnings []string
	im := subtree.Import{
		Client:      c,
		Root:        query.Get("path"),
		Replace:     true,
		Atomic:      true,
		InheritACLs: true,
		DryRun:      true,
		Announce:    func(message string) { warnings = append(warnings, message) },
	}
	defer func() { err = errors.Join(err, im.Finish(ctx)) }()
	plan, err := im.Plan(ctx, textfile.NewStrictReader(bytes.NewReader(body)))
	if err != nil {
		return nil, err
	}
	changes := []*subtree.Change{}
	err = plan.Changes(func(batch []*subtree.Change) error {
		changes = append(changes, batch...)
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
		return map[string]any{"changes": changes, "digest": digest, "warnings": append(warnings, im.Warnings()...)}, nil
	}
	if query.Get("apply") != digest {
		return nil, errStale
	}
	im.DryRun = false
	return nil, plan.Apply(ctx, func(*subtree.Change) {})
}
