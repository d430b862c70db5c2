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
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// counterStepsMax is how far an import raises the sequence counters, all together. A busy cluster takes that many within
// requestTimeout.
const counterStepsMax = 50_000

// guessedStepsMax is how many of those steps may be guessed from names, as with 'zabkeeper import'.
const guessedStepsMax = 2000

var (
	errImport    = errors.New("this import is too large for the page; use 'zabkeeper import'")
	errStale     = errors.New("the tree has changed since you read the differences; import again")
	errEmptyFile = errors.New("this file is empty: it has no znodes")
	errOpenTop   = errors.New("an import keeps the ACL of an existing znode")
)

// previewOrApplyImport responds with the changes that an import would make, and their digest. When the browser repeats the
// request with that digest, previewOrApplyImport makes exactly those changes, in one transaction.
func previewOrApplyImport(ctx context.Context, c *client.Client, r *http.Request) (_ any, err error) {
	query := r.URL.Query()
	file, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, exportMax))
	if err != nil {
		return nil, errImport
	}
	topACL, err := validateImportTopACL(file)
	if err == nil {
		err = checkImportRoot(ctx, c, query.Get("path"), topACL)
	}
	if err != nil {
		return nil, err
	}
	var warnings []string
	var origin string
	hasChanged := false
	im := subtree.Import{
		Client:      c,
		Root:        query.Get("path"),
		Replace:     true,
		Atomic:      true,
		InheritACLs: true,
		Strict:      true,
		DryRun:      true,
		Announce:    func(message string) { warnings = append(warnings, message) },
		CheckOrigin: func(path string) error { origin = path; return nil },
		Counters:    subtree.Counters{StepsMax: counterStepsMax, GuessedStepsMax: guessedStepsMax},
	}
	defer func() {
		err = errors.Join(err, im.Finish(ctx))
		// Even ErrNotSent proves nothing here, because an import sends several requests.
		if !im.DryRun && isInterruption(err) {
			err = errUnknownOutcome
		} else if hasChanged && err != nil {
			err = fmt.Errorf("%w: %w", errPartial, err)
		}
	}()
	plan, err := im.Plan(ctx, textfile.NewStrictReader(bytes.NewReader(file)))
	if err != nil {
		return nil, err
	}
	changes, digest, err := changesOf(plan)
	if err != nil {
		return nil, err
	}
	if query.Has("apply") {
		if query.Get("apply") != digest {
			return nil, errStale
		}
		im.DryRun = false
	}
	// A dry run sends the same transaction, so the preview meets every refusal that Apply would.
	err = plan.Apply(ctx, func(*subtree.Change) { hasChanged = !im.DryRun })
	if errors.Is(err, client.ErrTooLarge) {
		return nil, errImport
	}
	if err != nil || !im.DryRun {
		return nil, err
	}
	lockouts, err := lockoutWarnings(ctx, c, changes)
	outlook := plan.Outlook()
	return map[string]any{
		"changes":  changes,
		"counters": outlook.Counters,
		"quotas":   outlook.Quotas,
		"digest":   digest,
		"origin":   origin,
		"warnings": slices.Concat(warnings, im.Warnings(), lockouts),
	}, err
}

// validateImportTopACL returns the ACL of a file's top. It refuses hidden digests, because the import's own refusal advises a flag.
// It leaves all other mistakes in lines to the import.
func validateImportTopACL(file []byte) (topACL []client.ACL, _ error) {
	lines := json.NewDecoder(textfile.NewStrictReader(bytes.NewReader(file)))
	for isEmpty := true; ; {
		var n struct {
			subtree.Node
			Export string // only in the lines that enclose the nodes
		}
		if err := lines.Decode(&n); errors.Is(err, io.EOF) && isEmpty {
			return nil, errEmptyFile
		} else if err != nil {
			return topACL, nil
		}
		isEmpty = isEmpty && n.Export != ""
		acl, _ := parseACL(n.ACL)
		if defaultacl.HidesDigests(acl) {
			return nil, fmt.Errorf("the line for %s: %w", n.Path, defaultacl.CheckWritten(acl))
		}
		if n.Path == "/" {
			topACL = acl
		}
	}
}

// checkImportRoot refuses a top that cannot be created. It also refuses one that has no children and is
// more open than the file's: such a znode was made to receive the import, and would expose it.
func checkImportRoot(ctx context.Context, c *client.Client, root string, wanted []client.ACL) error {
	acl, stat, err := c.GetACL(ctx, root)
	if errors.Is(err, client.ErrNoNode) {
		if _, found, err := c.Exists(ctx, wire.Parent(root)); err == nil && !found {
			return fmt.Errorf("%w; create that parent first", missingParentError(root))
		}
		return nil
	}
	if err != nil || stat.NumChildren > 0 || wanted == nil {
		return err
	}
	if defaultacl.EveryonesPerms(acl)&^defaultacl.EveryonesPerms(wanted) != 0 {
		return fmt.Errorf("%w, so %s would stay more open than the file has it; "+
			"change its ACL first, or delete it and import at its path", errOpenTop, root)
	}
	return nil
}

// changesOf returns the changes of a plan, and their digest.
func changesOf(plan *subtree.Plan) (changes []subtree.Change, digest string, _ error) {
	changes = []subtree.Change{}
	sum, size := sha256.New(), 0
	err := plan.Changes(func(batch []*subtree.Change) error {
		for _, change := range batch {
			encoded, err := json.Marshal(change)
			if err != nil {
				return fmt.Errorf("describe the changes: %w", err)
			}
			if size += len(encoded); size > exportMax { // a short file can replace long values
				return errImport
			}
			_, _ = sum.Write(encoded) // writing to a hash cannot fail
			changes = append(changes, *change)
		}
		return nil
	})
	return changes, hex.EncodeToString(sum.Sum(nil)), err
}

// lockoutWarnings warns if the user could not read some of the new znodes.
func lockoutWarnings(ctx context.Context, c *client.Client, changes []subtree.Change) ([]string, error) {
	creates := slices.DeleteFunc(slices.Clone(changes), func(change subtree.Change) bool { return !change.Create })
	var acls [][]string
	index := map[string]int{}
	key := func(change subtree.Change) string { return strings.Join(change.Access, "\n") }
	for _, create := range creates {
		if _, known := index[key(create)]; !known {
			index[key(create)] = len(acls)
			acls = append(acls, create.Access)
		}
	}
	const inFlight = 64
	locksOut := make([]bool, len(acls))
	err := parallel.UntilError(len(acls), inFlight, func(i int) error {
		acl, _ := parseACL(acls[i]) // nil for an open znode
		if acl == nil {
			return nil
		}
		readable, err := c.TryACL(ctx, creates[0].Path, acl, client.PermRead) // only the first has a parent for sure
		locksOut[i] = !readable
		return err
	})
	var unreadable wording.Paths
	for _, create := range creates {
		if locksOut[index[key(create)]] {
			unreadable.Add(create.Path)
		}
	}
	if unreadable.Len() == 0 {
		return nil, err
	}
	return []string{fmt.Sprintf("with this login, you will not be able to read %s", &unreadable)}, err
}
