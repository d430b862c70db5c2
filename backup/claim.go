package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path"

	"github.com/minio/minio-go/v7"
)

// claim reserves the name of a new backup in the store, and reports whether it was still free. Jobs often start in the same second,
// so only a conditional write can decide between them.
//
// If the store refuses that write, an unused name counts as free. Either the store lacks such writes, or the upload will report
// the same refusal.
func (b *bucket) claim(ctx context.Context, name string) (isOurs bool, err error) {
	if files, err := b.list(ctx, name+"/"); err != nil || len(files) > 0 { // not every backup has a claim
		return false, err
	}
	key := path.Join(name, snapshotDir, claimFile)
	token := []byte(rand.Text())
	options := putOptions()
	options.SetMatchETagExcept("*")
	isTaken := false
	err = b.retry(ctx, false, fmt.Sprintf("store %s in bucket %s", b.prefix+key, b.name), func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, b.name, b.prefix+key, bytes.NewReader(token), int64(len(token)), options)
		switch response, _ := errors.AsType[minio.ErrorResponse](err); {
		case response.StatusCode == http.StatusPreconditionFailed, response.Code == "ConditionalRequestConflict":
			isTaken = true
		case response.StatusCode != http.StatusNotImplemented:
			return err
		}
		return nil
	})
	switch {
	case errors.Is(err, ErrRefused):
		return true, nil
	case isTaken: // perhaps by this job, if a response was lost. A claim that cannot be read only costs a name.
		stored, err := b.readPrefix(ctx, key, int64(len(token)))
		return err == nil && bytes.Equal(stored, token), nil
	}
	return err == nil, err
}
