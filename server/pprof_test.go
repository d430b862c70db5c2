package server

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestPprofIsServedUntilTheServerEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var log bytes.Buffer
	require.NoError(t, servePprof(ctx, "127.0.0.1:0", zerolog.New(&log)))
	var line struct{ URL string }
	require.NoError(t, json.Unmarshal(log.Bytes(), &line))
	get := func() (string, error) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, line.URL+"goroutine?debug=1", nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return "", err
		}
		defer func() { _ = resp.Body.Close() }()
		body, err := io.ReadAll(resp.Body)
		return string(body), err
	}
	if body, err := get(); err != nil || !bytes.Contains([]byte(body), []byte("goroutine profile")) {
		t.Errorf("%s answers %.50q, %v; want a profile", line.URL, body, err)
	}
	cancel()
	for t.Context().Err() == nil {
		if _, err := get(); err != nil {
			return
		}
	}
}

func TestPprofRefusesABadAddress(t *testing.T) {
	if err := servePprof(t.Context(), "256.0.0.1:1", zerolog.Nop()); err == nil {
		t.Error("servePprof accepted an invalid address")
	}
}
