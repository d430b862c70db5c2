package page

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// exportMax is how many bytes of JSON the page exports or imports. The command line has no limit.
const exportMax = 16 << 20

// exportWait is how long an export waits for the earlier ones.
const exportWait = 3 * requestTimeout

var (
	errExport    = errors.New("this subtree is too large for the page; use 'zabkeeper export'")
	errExporting = errors.New("other exports are running; try again, or use 'zabkeeper export'")
)

// oneExportAtATime limits the memory of exports, each of which holds its whole response until it is sent.
func (p *Page) oneExportAtATime(export http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case p.exporting <- struct{}{}:
			defer func() { <-p.exporting }()
			export(w, r)
		case <-time.After(exportWait):
			respondError(w, errExporting)
		case <-r.Context().Done():
		}
	}
}

func (p *Page) exportSubtree(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	root := r.FormValue("path")
	lines, denied := []json.RawMessage{}, []string{}
	firstLine := subtree.FirstLineOf(root)
	size := len(firstLine + "\n" + subtree.LastLine + "\n")
	cost := importCost{grantBytes: map[string]int{}}
	// The function for denied znodes cannot return an error, so it ends the export in this way.
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	add := func(v any) (json.RawMessage, error) {
		line, err := json.Marshal(v)
		if size += len(line) + len("\n"); size > exportMax {
			stop()
			return nil, errExport
		}
		return line, err
	}
	gaps, err := subtree.ExportWithGaps(ctx, c, root, func(n *subtree.Node) error {
		line, err := add(n)
		lines = append(lines, line)
		cost.add(root, n)
		return err
	}, func(znode string) {
		if _, err := add(znode); err == nil {
			denied = append(denied, znode)
		}
	})
	if size > exportMax {
		return nil, errExport
	}
	lastLine := subtree.LastLine
	if len(denied) > 0 || gaps.Digests != "" {
		lastLine = ""
	}
	return map[string]any{
		"first_line": firstLine,
		"nodes":      lines,
		"last_line":  lastLine,
		"denied":     denied,
		"warning":    cost.warning(min(cmp.Or(p.opt.FrameBytesMax, wire.FrameBytesMax), wire.FrameBytesMax)),
		"digests":    gaps.Digests,
		"ephemerals": gaps.Ephemerals,
		"containers": gaps.Containers,
		"quotas":     gaps.Quotas,
	}, err
}

// importCost is what it takes to bring an exported subtree back after its deletion.
type importCost struct {
	requestBytes int
	counterSteps int64
	// grantBytes has the cost of a temporary ACL, by the paths of the znodes that would need one to get children.
	grantBytes map[string]int
}

func (cost *importCost) add(root string, n *subtree.Node) {
	create := wire.CreateRequest{Path: []byte(path.Join(root, n.Path)), Data: n.Bytes}
	if n.Text != nil {
		create.Data = []byte(*n.Text)
	}
	var acl []client.ACL
	for _, text := range n.ACL {
		entry, _ := wire.ParseACL(text) // the export has just formatted it
		acl = append(acl, entry)
	}
	if acl == nil {
		acl = client.OpenACL()
	}
	create.ACL = wire.NewACLs(acl...)
	cost.requestBytes += len(create.Append(wire.AppendMultiOp(nil, wire.OpCreate)))
	if !slices.ContainsFunc(acl, func(entry client.ACL) bool { return entry.Perms&client.PermCreate != 0 }) {
		const temporaryEntryBytes = 100
		restore := wire.SetACLRequest{Path: create.Path, ACL: create.ACL}
		cost.grantBytes[n.Path] = temporaryEntryBytes + len(restore.Append(wire.AppendMultiOp(nil, wire.OpSetACL)))
	}
	if parent := path.Dir(n.Path); n.Path != "/" {
		cost.requestBytes += cost.grantBytes[parent]
		delete(cost.grantBytes, parent)
	}
	if n.TTLMs != 0 {
		cost.requestBytes += binary.Size(n.TTLMs)
	}
	if n.Counter != nil {
		cost.counterSteps += *n.Counter
	}
}

// warning returns "" if the page can import the subtree.
func (cost *importCost) warning(frameBytesMax int) string {
	const envelope = 64 // the request's header and end, and the operation that fails a dry run
	switch {
	case cost.requestBytes+envelope > frameBytesMax:
		return "this file is too large to import on the page; 'zabkeeper import' can load it"
	case cost.counterSteps > counterStepsMax:
		return "the sequence counters in this file are too high to import on the page; 'zabkeeper import' can load it"
	}
	return ""
}
