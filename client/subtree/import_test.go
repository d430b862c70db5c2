package subtree_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
)

// importAll imports an export at /app, and returns how many changes it has made.
func (f fixture) importAll(export string) (made int, _ error) {
	im := subtree.Import{Client: f.zk, Root: "/app"}
	err := im.CompareBatches(f.Context(), strings.NewReader(export), func(changes []*subtree.Change) error {
		return im.Apply(f.Context(), changes, func(*subtree.Change) { made++ })
	})
	return made, errors.Join(err, im.Finish(f.Context()), im.Incomplete())
}

func TestImportOfHiddenDigestsFailsAndCanBeDeleted(t *testing.T) {
	f := start(t)
	_, err := f.importAll(`{"path":"/","acl":["digest:owner:x:cdrwa","world:anyone:r"]} {"path":"/child"}`)
	require.ErrorIs(t, err, client.ErrNoAuth)
	f.remove("/app")
}
