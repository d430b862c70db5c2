package backup

import (
	"context"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
)

func isClaim(r *http.Request) bool {
	return r.Method == http.MethodPut && path.Base(r.URL.Path) == claimFile
}

func TestJobsOfOneSecondGetAFolderEach(t *testing.T) {
	const jobs = 3
	store := storetest.Start(t)
	var writes atomic.Int32
	allHaveListed := make(chan struct{})
	store.Fail(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			if writes.Add(1) == jobs {
				close(allHaveListed)
			}
			<-allHaveListed
		}
		return false
	})
	h := &history{start: time.Now().Truncate(time.Second)}
	h.create()
	var running sync.WaitGroup
	for range jobs {
		f, _ := openStore(t, quickRetries)
		state := h.state(1)
		running.Go(func() {
			_, err := f.Add(t.Context(), state)
			assert.NoError(t, err)
		})
	}
	running.Wait()
	f, _ := openStore(t, quickRetries)
	require.Len(t, mustList(t, f), jobs)
	require.Empty(t, store.Replaced)
}

func TestClaimSurvivesALostResponse(t *testing.T) {
	var hasLost atomic.Bool
	storetest.Start(t).Fail(func(w http.ResponseWriter, r *http.Request) bool {
		if isClaim(r) && !hasLost.Swap(true) {
			conn, _, err := http.NewResponseController(w).Hijack()
			if assert.NoError(t, err) {
				context.AfterFunc(r.Context(), func() { _ = conn.Close() }) // once the store has the claim
			}
		}
		return false
	})
	f, _ := openStore(t, quickRetries)
	isOurs, err := f.bucket.claim(t.Context(), "2020-01-01T00-00-00Z")
	require.NoError(t, err)
	require.True(t, isOurs)
}

func TestStoreWithoutConditionalWrites(t *testing.T) {
	for status, code := range map[int]string{
		http.StatusNotImplemented: "NotImplemented",
		http.StatusBadRequest:     "InvalidArgument",
		http.StatusForbidden:      "AccessDenied",
	} {
		storetest.Start(t).Fail(func(w http.ResponseWriter, r *http.Request) bool {
			return r.Header.Get("If-None-Match") != "" && storetest.Error(status, code)(w, r)
		})
		f, _ := openStore(t, quickRetries)
		h := &history{start: time.Now().Truncate(time.Second)}
		h.create()
		for range 2 {
			_, err := f.Add(t.Context(), h.state(1))
			require.NoError(t, err, code)
		}
		require.Len(t, mustList(t, f), 2, code)
	}
}

func TestOnlyAnOldUnusedClaimIsDeleted(t *testing.T) {
	store := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	claim := func(name string) string {
		isOurs, err := f.bucket.claim(t.Context(), name)
		require.NoError(t, err)
		require.True(t, isOurs)
		return path.Join("bucket/folder", name, snapshotDir, claimFile)
	}
	old := claim("2020-01-01T00-00-00Z")
	store.Age(uploadTimeMax)
	recent := claim("2020-01-01T00-00-01Z")
	h := &history{start: time.Now().Truncate(time.Second)}
	h.create()
	made, err := f.Add(t.Context(), h.state(1))
	require.NoError(t, err)
	_, err = f.pruneAfter(t.Context(), made, 1)
	require.NoError(t, err)
	require.NotContains(t, store.Objects, old)
	require.Contains(t, store.Objects, recent)
}

func TestStoreThatFailsEveryConditionalWriteIsRefused(t *testing.T) {
	storetest.Start(t).Fail(func(w http.ResponseWriter, r *http.Request) bool {
		return isClaim(r) && storetest.Error(http.StatusPreconditionFailed, "PreconditionFailed")(w, r)
	})
	f, _ := openStore(t, quickRetries)
	h := &history{start: time.Now().Truncate(time.Second)}
	h.create()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := f.Add(ctx, h.state(1))
	require.ErrorContains(t, err, "If-None-Match")
}

func TestClaimThatCannotBeReadOnlyCostsAName(t *testing.T) {
	const name = "2020-01-01T00-00-00Z"
	store := storetest.Start(t)
	rival, _ := openStore(t, quickRetries)
	var hasRaced atomic.Bool
	store.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		if isClaim(r) && !hasRaced.Swap(true) {
			_, err := rival.bucket.claim(r.Context(), name)
			assert.NoError(t, err)
		}
		return r.Method == http.MethodGet && path.Base(r.URL.Path) == claimFile && storetest.Error(http.StatusForbidden, "AccessDenied")(w, r)
	})
	f, _ := openStore(t, quickRetries)
	isOurs, err := f.bucket.claim(t.Context(), name)
	require.NoError(t, err)
	require.False(t, isOurs)
}
