package kubernetes

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// A backup job runs in a pod of its own, so it has no admin rights. The chart has an empty secret for it, and the first server
// that finds the secret empty writes a token into it (design note "The servers make the token for backups").

// backupTokenEvery is how often a server looks whether the token was replaced.
const backupTokenEvery = 30 * time.Second

// tokenSecret is the part of a Kubernetes secret that the servers read and patch.
type tokenSecret struct {
	Metadata struct {
		ResourceVersion string `json:"resourceVersion"` // a patch fails if another server has written the secret since
	} `json:"metadata"`
	Data struct {
		Token []byte `json:"token"`
	} `json:"data"`
}

// pollBackupToken admits the backups that have the secret's token, until the server ends.
func (s *StatefulSet) pollBackupToken(n *node.Node) {
	var warnings loglimit.Limiter
	for {
		pause := backupTokenEvery
		token, err := s.getOrCreateBackupToken(context.Background())
		switch {
		case err == nil:
			n.SetBackupToken(token)
		case isPermanentAPIError(err): // manifests of one's own need not have the secret
			s.log.Debug().Err(err).Msg("there is no token for backups")
		default:
			pause = replicasEvery
			if warnings.Allow() {
				s.log.Warn().Err(err).Msg("cannot read the token for backups; trying again")
			}
		}
		if !wait.For(pause, n.Done()) {
			return
		}
	}
}

// getOrCreateBackupToken returns the token in the secret, and creates it if there is none.
func (s *StatefulSet) getOrCreateBackupToken(ctx context.Context) (token replica.Token, err error) {
	var secret tokenSecret
	if err := s.request(ctx, http.MethodGet, s.secretURL, nil, &secret); err != nil {
		return token, err
	}
	if len(secret.Data.Token) == 0 {
		_, _ = rand.Read(token[:]) // never fails
		secret.Data.Token = []byte(token.String())
		patch, _ := json.Marshal(secret) // cannot fail for strings
		err = s.request(ctx, http.MethodPatch, s.secretURL, patch, &secret)
		if e, ok := errors.AsType[*apiError](err); ok && e.status == http.StatusConflict {
			secret = tokenSecret{}
			err = s.request(ctx, http.MethodGet, s.secretURL, nil, &secret)
		}
		if err != nil {
			return token, err
		}
	}
	if token, err = replica.ParseToken(string(secret.Data.Token)); err != nil {
		return token, fmt.Errorf("%s has no valid token; remove its key 'token' to get a new one", s.secretURL)
	}
	return token, nil
}
