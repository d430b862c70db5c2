package recipes_test

import (
	"context"
	"fmt"
	"iter"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func TestValuesHaveTheirVersionAndGoOnAfterAMistake(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		ctx, cancel := context.WithCancel(w.Context())
		values := recipes.Values(ctx, c, "/n", func(data []byte) (int, error) { return strconv.Atoi(string(data)) })
		next, stop := iter.Pull2(values)
		defer stop()
		_, err, _ := next()
		require.ErrorIs(w, err, client.ErrNoNode)
		for version, text := range []string{"7", "seven", "8"} {
			_, err := c.Put(ctx, "/n", []byte(text), client.CreateOptions{})
			require.NoError(w, err)
			v, err, _ := next()
			want, wrong := strconv.Atoi(text)
			require.Equal(w, recipes.Versioned[int]{Value: want, Version: int32(version)}, v)
			if wrong != nil {
				require.ErrorIs(w, err, recipes.ErrValue)
			}
		}
		for range values {
			break
		}
		cancel()
		_, err, _ = next()
		require.ErrorIs(w, err, context.Canceled)
		_, _, more := next()
		require.False(w, more)
	})
}

func TestNoConsumerSeesAHalfLoadedList(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		for i := range 200 {
			require.NoError(w, c.EnsurePath(w.Context(), fmt.Sprint("/m/", i)))
		}
		var sizes []int
		for members, err := range recipes.Members(w.Context(), c, "/m") {
			require.NoError(w, err)
			if sizes = append(sizes, len(members)); len(sizes) == 3 {
				break
			}
			require.NoError(w, c.Delete(w.Context(), members[0].Path, client.AnyVersion))
		}
		require.Equal(w, []int{200, 199, 198}, sizes)

		cache := recipes.NewCache(c, "/m")
		err := cache.Run(w.timeout(time.Second), func(recipes.Change) { require.Len(w, cache.Children("/m"), 198) })
		require.ErrorIs(w, err, context.DeadlineExceeded)
	})
}

func TestAnUpdateOfAMemberAddsNoMember(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		require.NoError(w, recipes.Update(w.Context(), c, "/m/a", func([]byte) ([]byte, error) { return nil, nil }))
		require.Len(w, w.names(c, "/m"), 2)
		for members, err := range recipes.Members(w.Context(), c, "/m") {
			require.NoError(w, err)
			require.Len(w, members, 1)
			require.Equal(w, "/m/a", members[0].Path)
			break
		}
	})
}

func TestRegistrationSaysWhenAndKeepsItsLatestData(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, earlier := w.dial(), w.dial()
		defer w.close(c)
		_, err := earlier.Create(w.Context(), "/me", []byte("earlier"), client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(w, err)
		ctx, stop := context.WithCancel(w.Context())
		r := recipes.NewRegistration(c, "/me", []byte("starting"))
		ended := make(chan error)
		go func() { ended <- r.Run(ctx) }()
		has := func(want string) {
			w.Helper()
			data, _ := w.server.Data("/me")
			require.Equal(w, want, data)
		}
		r.Set([]byte("up"))
		require.ErrorIs(w, r.Wait(w.timeout(time.Second)), context.DeadlineExceeded)
		has("earlier")

		w.close(earlier)
		require.NoError(w, r.Wait(ctx))
		has("up")
		r.Set([]byte("draining"))
		require.NoError(w, r.Wait(ctx))
		has("draining")
		require.NoError(w, c.Delete(ctx, "/me", client.AnyVersion))
		synctest.Wait()
		has("draining")

		stop()
		require.ErrorIs(w, <-ended, context.Canceled)
		require.ErrorIs(w, r.Wait(w.Context()), context.Canceled)
		has("")
	})
}
