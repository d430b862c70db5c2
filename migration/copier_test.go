package migration

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// copierFor returns a Copier that ends with the test.
func copierFor(t *testing.T, servers ...string) *Copier {
	c := NewCopier(t.Context(), func(ctx context.Context) (*client.Client, error) {
		return client.Dial(ctx, client.Options{Servers: servers, ReadOnly: true})
	})
	t.Cleanup(c.Close)
	return c
}

// TestCopiersDoNotInterruptEachOther: 'follow' continues while 'migrate' runs, and both may need a new copy.
func TestCopiersDoNotInterruptEachOther(t *testing.T) {
	address := embedded.Start(t)
	first, second, third := copierFor(t, address), copierFor(t, address), copierFor(t, address)
	require.NoError(t, first.Begin())
	secondResult := make(chan error, 1)
	go func() { secondResult <- second.Begin() }()
	for i := range 50 {
		n := wire.MirrorNode{Path: fmt.Appendf(nil, "/%d", i), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
		require.NoError(t, errors.Join(first.Node(&n), first.Flush()))
	}
	require.NoError(t, first.Copied(7))
	if err := <-secondResult; err != nil && !errors.Is(err, errCopied) { // nil if it began after the first had finished
		t.Errorf("the second one: %v", err)
	}

	// A copy that its program has abandoned does not block a new one.
	assert.NoError(t, errors.Join(first.Begin(), third.Begin()))
}

// TestCopyOfAFuzzySnapshot: a znode gets the ACL that the snapshot lacks from the transaction that creates it.
func TestCopyOfAFuzzySnapshot(t *testing.T) {
	c := copierFor(t, embedded.Start(t))
	create := zookeeper.Change{Op: wire.OpCreate, Path: []byte("/a"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermRead)), Created: 1}
	err := errors.Join(c.Begin(), c.Node(&wire.MirrorNode{Path: create.Path, ACL: zookeeper.PlaceholderACL(), ACLLost: true}), c.Copied(1),
		c.Transaction(2, zookeeper.AppendTransaction(nil, &zookeeper.Transaction{Zxid: 2}, []zookeeper.Change{create})), c.TakeOver(2))
	require.NoError(t, err)
	k, err := c.dial(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = k.Close(t.Context()) }) // the server ends with the test
	if _, stat, err := k.Get(t.Context(), "/a"); err != nil || stat.Aversion != 0 {
		t.Errorf("got %+v, %v", stat, err)
	}
}
