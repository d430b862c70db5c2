package page

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/top"
)

var (
	errUnknownOutcome = errors.New("the change was sent, but not confirmed, so its outcome is unknown; it may still take effect")
	errPartial        = errors.New("the import has stopped after its znodes; import again to see what is left")
	// It is in the past tense, because the page goes on showing it after the server has recovered.
	errNotSent = errors.New("nothing was saved, because this server had no leader or was still catching up at that moment; try again")
	errSlow    = fmt.Errorf("the server is working, but needs more than the %v that the page allows", requestTimeout)
)

// isOutage reports whether a request has failed because this server does not serve clients.
func isOutage(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrConnectionLoss)
}

// isInterruption reports whether a request has ended without an answer from the server.
func isInterruption(err error) bool {
	return isOutage(err) || errors.Is(err, client.ErrSessionExpired) || errors.Is(err, client.ErrClosed)
}

// markUnknownOutcome returns the error to report for a write. Every action passes its write's error through it.
func markUnknownOutcome(err error) error {
	if isInterruption(err) && !errors.Is(err, client.ErrNotSent) {
		return errUnknownOutcome
	}
	return err
}

// probeTimeout limits the request that tells a slow job from an outage.
const probeTimeout = 2 * time.Second

// syncSucceeds reports whether the server and a quorum answer.
func syncSucceeds(ctx context.Context, c *client.Client) bool {
	if c.State() != client.StateConnected {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := c.Sync(ctx, "/")
	return err == nil || errors.Is(err, client.ErrNoAuth)
}

// respondError responds with an error message and the closest HTTP status.
func respondError(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	for _, mapping := range []struct {
		err    error
		status int
	}{
		{client.ErrNoNode, http.StatusNotFound},
		{errDeleted, http.StatusNotFound},
		{client.ErrNoAuth, http.StatusForbidden},
		{top.ErrNotFound, http.StatusNotFound},
		{top.ErrNotOperator, http.StatusForbidden},
		{errReadOnly, http.StatusForbidden},
		{client.ErrAuthFailed, http.StatusUnauthorized},
		{client.ErrAuthRequired, http.StatusUnauthorized},
		{errLogin, http.StatusUnauthorized},
		{client.ErrBadVersion, http.StatusConflict},
		{client.ErrNodeReplaced, http.StatusConflict},
		{subtree.ErrExposure, http.StatusConflict},
		{client.ErrNodeExists, http.StatusConflict},
		{client.ErrNotEmpty, http.StatusConflict},
		{client.ErrNoChildrenForEphemerals, http.StatusConflict},
		{client.ErrQuotaExceeded, http.StatusConflict},
		{client.ErrBadArguments, http.StatusBadRequest},
		{errRequest, http.StatusBadRequest},
		{subtree.ErrInput, http.StatusBadRequest},
		{defaultacl.ErrNoHash, http.StatusBadRequest},
		{errEmptyFile, http.StatusBadRequest},
		{errOpenTop, http.StatusConflict},
		{errNoDefaultACL, http.StatusConflict},
		{errStale, http.StatusConflict},
		{errStaleDeletion, http.StatusConflict},
		{client.ErrInvalidACL, http.StatusBadRequest},
		{errDeletion, http.StatusRequestEntityTooLarge},
		{errExport, http.StatusRequestEntityTooLarge},
		{errImport, http.StatusRequestEntityTooLarge},
		{client.ErrTooLarge, http.StatusRequestEntityTooLarge},
	} {
		if errors.Is(err, mapping.err) {
			status = mapping.status
		}
	}
	if errors.As(err, new(*auth.RefusalError)) {
		status = http.StatusForbidden
	}
	text := client.Describe(err)
	if errors.Is(err, client.ErrAuthFailed) {
		text = "wrong user or password"
	}
	if isOutage(err) {
		text = "this server does not serve clients at the moment: it has no leader or is still catching up"
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(struct {
		Error       string `json:"error"`
		Unconfirmed bool   `json:"unconfirmed,omitempty"` // the change may have taken effect
	}{text, errors.Is(err, errUnknownOutcome) || errors.Is(err, errPartial)})
}
