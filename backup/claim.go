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
	isTaken, isRaced := false, false // after a race, the other write may still be under way
	err = b.retry(ctx, false, fmt.Sprintf("store %s in bucket %s", b.prefix+key, b.name), func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, b.name, b.prefix+key, bytes.NewReader(token), int64(len(token)), options)
		switch response, _ := errors.AsType[minio.ErrorResponse](err); {
		case response.StatusCode == http.StatusPreconditionFailed, response.Code == "ConditionalRequestConflict":
			isTaken, isRaced = true, response.StatusCode != http.StatusPreconditionFailed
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
		if err == nil || isRaced {
			return bytes.Equal(stored, token), nil
		}
		files, err := b.list(ctx, name+"/")
		if err == nil && len(files) == 0 { // every later name would seem taken too
			err = fmt.Errorf("bucket %s says that %s exists, but does not list it; "+
				"the store, or a proxy before it, seems to fail every conditional write (If-None-Match)", b.name, b.prefix+key)
		}
		return false, err
	}
	return err == nil, err
}
