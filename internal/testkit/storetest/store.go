// Package storetest has an S3-compatible store for tests of backups, which can be made to fail as real stores do.
package storetest

import (
	"bufio"
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Store is an in-memory store with the parts of the S3 API that backups need. The exported fields may be read while no
// client uses the store.
type Store struct {
	Objects  map[string][]byte // by bucket and key
	Puts     int               // objects that were stored
	Replaced []string          // objects that were stored again
	Received int               // bytes of the bodies of all requests, also of refused ones

	mu       sync.Mutex
	fail     Failure
	modified map[string]time.Time
}

// Failure sees each request before the store does, and may block. It returns true if it has handled the request, which
// the store then ignores.
type Failure func(http.ResponseWriter, *http.Request) bool

// Fail sets how the store fails. With nil, it works normally again.
func (s *Store) Fail(how Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail = how
}

// Rename renames every object. The function gets the object's bucket and key, and returns the new name.
func (s *Store) Rename(to func(name string) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	objects := map[string][]byte{}
	modified := map[string]time.Time{}
	for name, content := range s.Objects {
		objects[to(name)] = content
		modified[to(name)] = s.modified[name]
	}
	s.Objects = objects
	s.modified = modified
}

// Age makes every object older.
func (s *Store) Age(by time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, at := range s.modified {
		s.modified[name] = at.Add(-by)
	}
}

// Error is a failure that S3 reports.
func Error(status int, code string) Failure {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, `<?xml version="1.0" encoding="UTF-8"?><Error><Code>%s</Code><Message>told by the test</Message></Error>`, code)
		return true
	}
}

// NoDeletions refuses to delete objects.
func NoDeletions(w http.ResponseWriter, r *http.Request) bool {
	return r.Method == http.MethodDelete && Error(http.StatusForbidden, "AccessDenied")(w, r)
}

// Start runs a store, and points the AWS variables at it during the test, also for programs that the test starts.
func Start(t testing.TB) *Store {
	t.Helper()
	s := &Store{Objects: map[string][]byte{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	t.Setenv("AWS_REGION", "us-east-1")
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	return s
}

// ServeHTTP implements http.Handler.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	sent, err := content(r)
	s.mu.Lock()
	fail := s.fail
	s.Received += len(sent)
	s.mu.Unlock()
	if fail != nil && fail(w, r) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=key/") {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	name := strings.Trim(r.URL.Path, "/")
	body, found := s.Objects[name]
	tag := fmt.Sprintf(`"%x"`, md5.Sum(body))
	switch {
	case r.URL.Query().Has("list-type"):
		s.list(w, name+"/", r.URL.Query().Get("prefix"), r.URL.Query().Get("delimiter"))
	case r.Method == http.MethodPut:
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if found && r.Header.Get("If-None-Match") == "*" {
			Error(http.StatusPreconditionFailed, "PreconditionFailed")(w, r)
			return
		}
		if found {
			s.Replaced = append(s.Replaced, name)
		}
		s.Puts++
		if s.modified == nil {
			s.modified = map[string]time.Time{}
		}
		s.modified[name] = time.Now()
		s.Objects[name] = sent
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(sent)))
	case !found:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodDelete:
		delete(s.Objects, name)
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("ETag", tag)
		http.ServeContent(w, r, "", time.Unix(1, 0), bytes.NewReader(body))
	}
}

// content reads the body of a request, which is in signed chunks if the connection is not encrypted.
func content(r *http.Request) ([]byte, error) {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return io.ReadAll(r.Body)
	}
	var all []byte
	for in := bufio.NewReader(r.Body); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return nil, err
		}
		size, _, _ := strings.Cut(strings.TrimSpace(line), ";")
		n, err := strconv.ParseInt(size, 16, 32)
		if err != nil || n == 0 {
			return all, err
		}
		chunk := make([]byte, n+2) // with space for the line ending
		if _, err := io.ReadFull(in, chunk); err != nil {
			return nil, err
		}
		all = append(all, chunk[:n]...)
	}
}

func (s *Store) list(w io.Writer, bucket, prefix, delimiter string) {
	type object struct {
		Key          string
		Size         int
		LastModified time.Time
	}
	type folder struct{ Prefix string }
	var result struct {
		XMLName        xml.Name `xml:"ListBucketResult"`
		Contents       []object
		CommonPrefixes []folder
	}
	for name, body := range s.Objects {
		key, ok := strings.CutPrefix(name, bucket)
		if !ok || !strings.HasPrefix(key, prefix) {
			continue
		}
		if at := strings.Index(key[len(prefix):], delimiter); delimiter != "" && at >= 0 {
			if f := (folder{key[:len(prefix)+at+1]}); !slices.Contains(result.CommonPrefixes, f) {
				result.CommonPrefixes = append(result.CommonPrefixes, f)
			}
			continue
		}
		result.Contents = append(result.Contents, object{key, len(body), s.modified[name]})
	}
	slices.SortFunc(result.Contents, func(a, b object) int { return strings.Compare(a.Key, b.Key) })
	_ = xml.NewEncoder(w).Encode(&result) // the client reports an incomplete list
}
