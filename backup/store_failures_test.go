package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// quickRetries makes a test of failures quick.
var quickRetries = retryPolicy{grace: 20 * time.Millisecond, stallTimeout: time.Hour, pause: time.Millisecond,
	pauseMax: 10 * time.Millisecond, giveUpAfter: time.Minute}

// messageLog collects a folder's messages.
type messageLog struct {
	mu    sync.Mutex
	texts []string
}

func (s *messageLog) report(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.texts = append(s.texts, text)
}

// await waits for a text, and forgets what was said before it.
func (s *messageLog) await(t *testing.T, want string) {
	t.Helper()
	for range 60_000 {
		time.Sleep(time.Millisecond)
		s.mu.Lock()
		i := slices.IndexFunc(s.texts, func(text string) bool { return strings.Contains(text, want) })
		s.texts = s.texts[i+1:]
		s.mu.Unlock()
		if i >= 0 {
			return
		}
	}
	t.Fatalf("nothing was said about %q", want)
}

// openStore opens a folder in a store.
func openStore(t *testing.T, p retryPolicy) (*Folder, *messageLog) {
	messages := new(messageLog)
	f, err := Open("s3://bucket/folder", messages.report)
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	f.bucket.retryPolicy, f.bucket.outage.reports.Period = p, time.Nanosecond
	return f, messages
}

func hang(_ http.ResponseWriter, r *http.Request) bool {
	<-r.Context().Done()
	return true
}

// TestStoreWithPrivateCA checks the advice, because neither --ca nor AWS_CA_BUNDLE applies to a store.
func TestStoreWithPrivateCA(t *testing.T) {
	encrypted := httptest.NewTLSServer(storetest.Start(t))
	defer encrypted.Close()
	t.Setenv("AWS_ENDPOINT_URL", encrypted.URL)
	p := quickRetries
	p.giveUpAfter = 0
	f, _ := openStore(t, p)
	if _, err := f.List(t.Context()); err == nil || !strings.Contains(err.Error(), "set SSL_CERT_FILE") {
		t.Errorf("got %v", err)
	}
}

func TestBucketInAnotherRegion(t *testing.T) {
	for _, tt := range []struct {
		status             int
		code, region, want string
	}{
		{http.StatusMovedPermanently, "PermanentRedirect", "eu-west-1", "set AWS_REGION=eu-west-1$"},
		{http.StatusMovedPermanently, "PermanentRedirect", "", "check AWS_REGION and AWS_ENDPOINT_URL$"},
		{http.StatusBadRequest, "AuthorizationHeaderMalformed", "eu-west-1", "set AWS_REGION=eu-west-1$"},
		{http.StatusForbidden, "AccessDenied", "us-east-1", "their rights$"},
	} {
		storetest.Start(t).Fail(func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("X-Amz-Bucket-Region", tt.region)
			return storetest.Error(tt.status, tt.code)(w, r)
		})
		f, _ := openStore(t, quickRetries)
		_, err := f.List(t.Context())
		require.ErrorIs(t, err, ErrRefused)
		require.Regexp(t, tt.want, err.Error())
	}
}

// TestStoreFails checks that a continuous backup says so when its store fails, and loses nothing.
func TestStoreFails(t *testing.T) {
	for name, tt := range map[string]struct {
		how  func(http.ResponseWriter, *http.Request) bool
		says string
	}{
		"throttles":     {storetest.Error(http.StatusServiceUnavailable, "SlowDown"), "told by the test"},
		"refuses":       {storetest.Error(http.StatusForbidden, "AccessDenied"), "told by the test"},
		"is broken":     {storetest.Error(http.StatusInternalServerError, "InternalError"), "told by the test"},
		"errs with 200": {storetest.Error(http.StatusOK, "InternalError"), "told by the test"},
		"hangs":         {hang, "does not answer"},
	} {
		t.Run(name, func(t *testing.T) {
			store := storetest.Start(t)
			p := quickRetries
			if name == "hangs" {
				p.stallTimeout = 100 * time.Millisecond
			}
			f, messages := openStore(t, p)
			h := &history{start: time.Now().Truncate(time.Second), data: make([]byte, 1000), random: true}
			for range 100 {
				h.create()
			}
			h.applied = 10
			archive, err := f.Begin(t.Context(), h.state(10))
			require.NoError(t, err)
			archive.Explain()
			h.applied = 20
			store.Fail(tt.how)
			require.NoError(t, archive.Follow(h, 1<<30))
			messages.await(t, tt.says)
			for ; h.applied < 100; h.applied++ {
				require.NoError(t, archive.Follow(h, 1<<30))
			}
			messages.await(t, "wait on this machine")
			store.Fail(nil)
			messages.await(t, "works again")
			require.NoError(t, archive.Close(t.Context()))
			if resent := store.Received >= 2*len(h.records)*len(h.data); resent && (name == "throttles" || name == "is broken") {
				t.Errorf("the store has received %d bytes", store.Received)
			}
			for _, n := range []int{15, 50, 99} {
				l, err := Read(t.Context(), "s3://bucket/folder", h.at(n), logTo(t))
				if err != nil || l.Tree.Digest() != h.state(n).Tree.Digest() {
					t.Errorf("the state as of transaction %d: %v", n, err)
				}
			}
			if len(store.Replaced) > 0 && name != "hangs" { // there, a slow answer also ends a request
				t.Errorf("objects were stored twice: %v", store.Replaced)
			}
		})
	}
}

// TestEachTransactionIsSentOnce checks that each transaction is sent once.
func TestEachTransactionIsSentOnce(t *testing.T) {
	store := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	h := &history{start: time.Now().Truncate(time.Second), data: make([]byte, 1000), random: true}
	h.create()
	h.applied = 1
	archive, err := f.Begin(t.Context(), h.state(1))
	require.NoError(t, err)
	for range 20 {
		before := archive.Sent()
		h.create()
		h.applied++
		require.NoError(t, archive.Follow(h, 1<<30))
		for archive.Sent() == before {
			time.Sleep(time.Millisecond)
		}
	}
	require.NoError(t, archive.Close(t.Context()))
	if written := 20 * len(h.data); store.Received >= 2*written {
		t.Errorf("the store has received %d bytes for %d that were written", store.Received, written)
	}
}

// TestNoRightToDelete checks that a refused deletion leaves all backups intact, and that a later Prune deletes the old ones.
func TestNoRightToDelete(t *testing.T) {
	store := storetest.Start(t)
	folder, _ := openStore(t, quickRetries)
	h := &history{start: time.Now().Truncate(time.Second)}
	for range 5 {
		h.create()
		_, err := folder.Add(t.Context(), h.state(len(h.records)))
		require.NoError(t, err)
	}
	newest := mustList(t, folder)[0]
	store.Fail(storetest.NoDeletions)
	if deleted, err := folder.pruneAfter(t.Context(), newest, 2); err == nil || len(deleted) > 0 {
		t.Errorf("deleted %v, %v; want a refusal", deleted, err)
	}
	if list, err := folder.List(t.Context()); err != nil || len(list) != 5 {
		t.Errorf("got %d backups, %v, want all 5", len(list), err)
	}
	store.Fail(nil)
	if deleted, err := folder.pruneAfter(t.Context(), newest, 2); err != nil || len(deleted) != 3 {
		t.Errorf("deleted %v, %v; want 3 backups", deleted, err)
	}
	if list, err := folder.List(t.Context()); err != nil || len(list) != 2 || len(store.Objects) != 8 {
		t.Errorf("%v are left, %v", slices.Sorted(maps.Keys(store.Objects)), err)
	}
}

// TestLocalSpace checks that a failing store does not fill this machine, and that the archive goes on when it works again.
func TestLocalSpace(t *testing.T) {
	store := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	h := &history{start: time.Now().Truncate(time.Second), data: make([]byte, 1000)}
	for range 100 {
		h.create()
	}
	archive, err := f.Begin(t.Context(), h.state(10))
	require.NoError(t, err)
	store.Fail(storetest.Error(http.StatusServiceUnavailable, "SlowDown"))
	h.applied = 50
	require.NoError(t, archive.Follow(h, 1000))
	h.applied = 100
	if err := archive.Follow(h, 1000); !errors.Is(err, ErrFull) {
		t.Errorf("got %v, want %v", err, ErrFull)
	}
	store.Fail(nil)
	require.NoError(t, archive.Follow(h, 1<<20))
	require.NoError(t, archive.Close(t.Context()))
	if l, err := Read(t.Context(), "s3://bucket/folder", time.Time{}, logTo(t)); err != nil || l.Zxid != h.records[99].Zxid {
		t.Errorf("the backup ends at %v, %v", l.Zxid, err)
	}
}

// TestPathOfTheStore checks that requests keep the path of the store's address.
func TestPathOfTheStore(t *testing.T) {
	storetest.Start(t)
	t.Setenv("AWS_ENDPOINT_URL", os.Getenv("AWS_ENDPOINT_URL")+"/storage/s3")
	folder, err := Open("s3://bucket/folder", logTo(t))
	require.NoError(t, err)
	defer folder.Close()
	h := &history{start: time.Now()}
	h.create()
	_, err = folder.Add(t.Context(), h.state(1))
	require.NoError(t, err)
	if _, err := Read(t.Context(), "s3://storage/s3/bucket/folder", time.Time{}, logTo(t)); err == nil {
		t.Error("the test does not see the path")
	}
	if list, err := folder.List(t.Context()); err != nil || len(list) != 1 {
		t.Errorf("got %v, %v; want a backup", list, err)
	}
}

// TestCopiedBackup checks that a backup keeps its times when its files lose theirs, also under another name.
func TestCopiedBackup(t *testing.T) {
	folder, err := Open(t.TempDir(), logTo(t))
	require.NoError(t, err)
	h := &history{start: time.Now().Truncate(time.Second).Add(-time.Hour)}
	for range 10 {
		h.create()
	}
	archive, err := folder.Begin(t.Context(), h.state(3))
	require.NoError(t, err)
	h.applied = 8
	require.NoError(t, errors.Join(archive.Follow(h, 0), archive.Close(t.Context())))
	copied := filepath.Join(t.TempDir(), "copied")
	require.NoError(t, os.CopyFS(copied, os.DirFS(filepath.Join(folder.dir, archive.name))))
	for n := 3; n <= 8; n++ {
		if l, err := Load(copied, h.at(n)); err != nil || l.Zxid != h.records[n-1].Zxid {
			t.Errorf("the state as of transaction %d ends at %v, %v", n, l.Zxid, err)
		}
	}
	if _, err := Load(copied, h.at(2)); err == nil {
		t.Error("there is a state before the backup")
	}
	// Earlier versions did not write the time of the state.
	require.NoError(t, os.Remove(filepath.Join(copied, snapshotDir, timeName(archive.Zxid))))
	named := filepath.Join(filepath.Dir(copied), h.at(3).UTC().Format(nameLayout))
	require.NoError(t, os.Rename(copied, named))
	if l, err := Load(named, h.at(3)); err != nil || l.Zxid != h.records[2].Zxid {
		t.Errorf("an old backup ends at %v, %v", l.Zxid, err)
	}
}

// TestSameSecond checks that backups that are made at the same time get different names.
func TestSameSecond(t *testing.T) {
	storetest.Start(t)
	for _, address := range []string{t.TempDir(), "s3://bucket/folder"} {
		folder, err := Open(address, logTo(t))
		require.NoError(t, err)
		defer folder.Close()
		h := &history{start: time.Now().Truncate(time.Second).Add(time.Hour)}
		h.create()
		for range 3 {
			_, err := folder.Add(t.Context(), h.state(1))
			require.NoError(t, err)
		}
		if list, err := folder.List(t.Context()); err != nil || len(list) != 3 {
			t.Errorf("got %v, %v; want 3 backups", list, err)
		}
	}
}

// TestMissingPart checks that a store that has lost an object is noticed.
func TestMissingPart(t *testing.T) {
	store := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	h := &history{start: time.Now().Truncate(time.Second)}
	for range 10 {
		h.create()
	}
	archive, err := f.Begin(t.Context(), h.state(1))
	require.NoError(t, err)
	for h.applied = 2; h.applied < 10; h.applied++ {
		require.NoError(t, archive.Follow(h, 1<<30))
		for archive.Sent() != h.Applied() {
			time.Sleep(time.Millisecond)
		}
	}
	require.NoError(t, archive.Close(t.Context()))
	lost := part{zxid.New(1, 3), zxid.New(1, 4)}
	delete(store.Objects, fmt.Sprintf("bucket/folder/%s/log/%s", archive.name, lost))
	if _, err := Read(t.Context(), archive.Address, time.Time{}, logTo(t)); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Errorf("got %v, want what is missing", err)
	}
	if l, err := Read(t.Context(), archive.Address, h.at(3), logTo(t)); err != nil || l.Zxid != h.records[2].Zxid {
		t.Errorf("the state before the missing transaction ends at %v, %v", l.Zxid, err)
	}
}

func smallState() Loaded {
	h := &history{start: time.Now()}
	h.create()
	return h.state(1)
}

func TestUploadIsConfirmedByListing(t *testing.T) {
	store := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	store.Fail(func(_ http.ResponseWriter, r *http.Request) bool { return r.Method == http.MethodPut })
	_, err := f.Add(t.Context(), smallState())
	require.ErrorContains(t, err, "does not list it")

	store.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		allowed := r.Method == http.MethodPut || r.URL.Query().Has("list-type")
		return !allowed && storetest.Error(http.StatusForbidden, "AccessDenied")(w, r)
	})
	_, err = f.Add(t.Context(), smallState())
	require.NoError(t, err)
}

// TestSharedBucket: the folders of other programs may be huge, or closed to this user.
func TestSharedBucket(t *testing.T) {
	store := storetest.Start(t)
	folder, _ := openStore(t, quickRetries)
	foreign := folder.bucket.name + "/" + folder.bucket.prefix + "payroll/2026/12.csv"
	store.Objects[foreign] = []byte("x")
	closed := "payroll"
	store.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.URL.Path+r.URL.Query().Get("prefix"), closed) && storetest.Error(http.StatusForbidden, "AccessDenied")(w, r)
	})
	kept := mustAdd(t, folder, tenWrites(time.Now().Add(-time.Hour)).state(3))
	list, err := folder.List(t.Context())
	require.NoError(t, err)
	require.Len(t, list, 1)
	_, err = folder.CurrentUntil(t.Context(), time.Now(), time.Minute)
	require.NoError(t, err)
	require.Contains(t, store.Objects, foreign)

	closed = kept.name
	_, err = folder.List(t.Context())
	require.ErrorContains(t, err, "list "+folder.bucket.prefix+kept.name+"/ in bucket "+folder.bucket.name)
}

func TestFullTemporaryDirectoryIsNoOutage(t *testing.T) {
	storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	attempts := 0
	err := f.explainFullTemporary(f.bucket.retry(t.Context(), false, "read", func(context.Context) error {
		attempts++
		return &os.PathError{Op: "write", Path: f.dir, Err: syscall.ENOSPC}
	}))
	require.Equal(t, 1, attempts)
	require.Contains(t, wording.Explain(err), "$TMPDIR")
}
