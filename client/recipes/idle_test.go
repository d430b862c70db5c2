package recipes_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

// joinRecipe has a function for each recipe that takes part in it at a path, and returns the function that leaves it.
var joinRecipe = map[string]func(w *fixture, c *client.Client, path string) (leave func(context.Context) error){
	"lock": func(w *fixture, c *client.Client, path string) func(context.Context) error {
		held, err := recipes.NewLock(c, path, recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		return held.Release
	},
	"semaphore": func(w *fixture, c *client.Client, path string) func(context.Context) error {
		held, err := recipes.NewSemaphore(c, path, 2, recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		return held.Release
	},
	"group": func(w *fixture, c *client.Client, path string) func(context.Context) error {
		g := recipes.NewGroup(c, path, "")
		require.NoError(w, g.Join(w.Context()))
		return g.Leave
	},
}

func TestIdlePathsDoNotAccumulate(t *testing.T) {
	longtests.MarkConcurrent(t)
	for name, join := range joinRecipe {
		for _, form := range []string{"/top/%d", "/top/%d/deep/lock"} {
			for _, crash := range []bool{false, true} {
				withFixture(t, func(w *fixture) {
					for i := range 300 {
						c := w.dial()
						leave := join(w, c, fmt.Sprintf(form, i))
						if !crash {
							require.NoError(w, leave(w.Context()))
						}
						w.close(c)
					}
					c := w.dial()
					defer w.close(c)
					if left := w.names(c, "/top"); len(left) > 12 {
						w.Errorf("%s at %s, crash %v: %d paths are left", name, form, crash, len(left))
					}
				})
			}
		}
	}
}

func TestBurstOfLocksLeavesNoIdlePaths(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		var leaves []func(context.Context) error
		for i := range 500 {
			leaves = append(leaves, joinRecipe["lock"](w, c, fmt.Sprint("/top/", i)))
		}
		if held := w.names(c, "/top"); len(held) != len(leaves) {
			w.Fatalf("%d of %d held locks exist", len(held), len(leaves))
		}
		for _, leave := range leaves {
			require.NoError(w, leave(w.Context()))
		}
		if left := w.names(c, "/top"); len(left) > len(leaves)/2 {
			w.Errorf("%d paths are left", len(left))
		}
	})
}

// TestRecipesKeepZnodesThatAProgramUses runs on a real server, which would also delete containers.
func TestRecipesKeepZnodesThatAProgramUses(t *testing.T) {
	servers := embedded.StartCluster(t, 1).Addresses()
	w, ctx := &fixture{T: t}, t.Context()
	c := dialRenewing(t, client.Options{Servers: servers})
	create := func(path string, mode client.CreateMode) error {
		_, err := c.Create(ctx, path, nil, client.CreateOptions{Mode: mode})
		return err
	}
	stores := map[string]func(path string) error{
		"data": func(path string) error {
			_, err := c.Set(ctx, path, []byte("4711"), client.AnyVersion)
			return err
		},
		"acl": func(path string) error {
			_, err := c.SetACL(ctx, path, client.OpenACL(), client.AnyVersion)
			return err
		},
		"child": func(path string) error { return create(path+"/result", client.ModePersistent) },
	}
	var kept []string
	require.NoError(w, create("/top", client.ModePersistent))
	for name, join := range joinRecipe {
		for what, store := range stores {
			for i, where := range []string{"", "/lock"} {
				top := fmt.Sprintf("/top/%s-%s-%d", name, what, i)
				leave := join(w, c, top+"/lock")
				require.NoError(w, store(top+where))
				require.NoError(w, leave(ctx))
				kept = append(kept, top+where)
			}
		}
		own, chroot := "/top/own-"+name, "/top/chroot-"+name
		require.NoError(w, create(own, client.ModePersistent))
		require.NoError(w, join(w, c, own)(ctx))
		require.NoError(w, join(w, dialRenewing(t, client.Options{Servers: servers, Chroot: chroot}), "/lock")(ctx))
		kept = append(kept, own, chroot)
	}
	require.NoError(w, create("/container", client.ModeContainer))
	require.NoError(w, create("/container/child", client.ModePersistent))
	require.NoError(w, c.Delete(ctx, "/container/child", 0))
	require.NoError(w, joinRecipe["lock"](w, c, "/top/idle")(ctx))
	next := 0
	eventually(t, "the container and the idle path are deleted", func() bool {
		next++
		require.NoError(w, joinRecipe["lock"](w, c, fmt.Sprint("/top/new-", next))(ctx))
		return !slices.Contains(w.names(c, "/"), "container") && !slices.Contains(w.names(c, "/top"), "idle")
	})
	for _, path := range kept {
		if _, exists, err := c.Exists(ctx, path); err != nil || !exists {
			t.Errorf("%s is gone: %v", path, err)
		}
	}
}

// TestCopiesOfTheMarkStay: cp, mv and import create znodes with their ACL and version 0, and some programs copy the parent's ACL.
func TestCopiesOfTheMarkStay(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, ctx := w.dial(), w.Context()
		defer w.close(c)
		require.NoError(w, joinRecipe["lock"](w, c, "/top/idle")(ctx))
		mark, _, err := c.GetACL(ctx, "/top")
		require.NoError(w, err)
		copies := map[string]string{"empty": "", "counter": "4711", "locked": "4711"}
		for name, data := range copies {
			_, err := c.Create(ctx, "/top/"+name, []byte(data), client.CreateOptions{ACL: mark})
			require.NoError(w, err)
		}
		require.NoError(w, joinRecipe["lock"](w, c, "/top/counter/lock")(ctx))
		require.NoError(w, joinRecipe["lock"](w, c, "/top/locked")(ctx))
		for i := range 30 {
			require.NoError(w, joinRecipe["lock"](w, c, fmt.Sprint("/top/new-", i))(ctx))
		}
		left := w.names(c, "/top")
		if slices.Contains(left, "idle") {
			w.Error("the idle path is still there")
		}
		for name := range copies {
			if !slices.Contains(left, name) {
				w.Errorf("/top/%s is gone", name)
			}
		}
	})
}

func TestUnusedSemaphoreAcceptsAnotherLeaseCount(t *testing.T) {
	w := &fixture{T: t}
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}})
	three := recipes.NewSemaphore(c, "/s", 3, recipes.LockOptions{})
	recipes.KeepNumbersFor(t, time.Hour)
	require.NoError(w, joinRecipe["semaphore"](w, c, "/s")(t.Context()))
	if _, err := three.Acquire(t.Context()); !errors.Is(err, recipes.ErrLeases) {
		t.Errorf("a new semaphore: got %v", err)
	}
	recipes.KeepNumbersFor(t, 0)
	leave := joinRecipe["semaphore"](w, c, "/s")
	if _, err := three.Acquire(t.Context()); !errors.Is(err, recipes.ErrLeases) {
		t.Errorf("beside a holder: got %v", err)
	}
	require.NoError(w, leave(t.Context()))
	held, err := three.Acquire(t.Context())
	require.NoError(w, err)
	require.NoError(w, held.Release(t.Context()))
}

// beforeMulti is a connection that calls a function before it sends a multi.
type beforeMulti struct {
	net.Conn
	do func()
}

func (c beforeMulti) Write(b []byte) (int, error) {
	const opAt = wire.FrameHeaderBytes + 4
	if len(b) >= opAt+4 && wire.OpCode(binary.BigEndian.Uint32(b[opAt:])) == wire.OpMulti {
		c.do()
	}
	return c.Conn.Write(b)
}

func TestDataThatArrivesDuringTheDeletionStays(t *testing.T) {
	withFixture(t, func(w *fixture) {
		program := w.dial()
		defer w.close(program)
		require.NoError(w, joinRecipe["lock"](w, program, "/l")(w.Context()))
		store := func() {
			_, err := program.Set(w.Context(), "/l", []byte("mine"), 0)
			assert.NoError(w, err)
		}
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.server.Dial(ctx, network, address)
			return beforeMulti{conn, store}, err
		}
		cleaner, err := client.Dial(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: dial})
		require.NoError(w, err)
		defer w.close(cleaner)

		deleted := recipes.DeleteIfIdle(w.Context(), cleaner, "/l")
		if data, _, err := program.Get(w.Context(), "/l"); deleted || string(data) != "mine" {
			w.Errorf("deleted: %t; the znode has %q, %v", deleted, data, err)
		}
	})
}
