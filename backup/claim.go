package backup

import (
	"bytes"
	"context"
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
	key := b.prefix + path.Join(name, snapshotDir, claimFile)
	options := putOptions()
	options.SetMatchETagExcept("*")
	isOurs = true
	err = b.retry(ctx, false, fmt.Sprintf("store %s in bucket %s", key, b.name), func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, b.name, key, bytes.NewReader(markerContent), int64(len(markerContent)), options)
		switch response, _ := errors.AsType[minio.ErrorResponse](err); {
		// The claim may be this job's own, whose response was lost. Giving it up costs only a name.
		case response.StatusCode == http.StatusPreconditionFailed, response.Code == "ConditionalRequestConflict":
			isOurs = false
		case response.StatusCode != http.StatusNotImplemented:
			return err
		}
		return nil
	})
	if errors.Is(err, ErrRefused) {
		return true, nil
	}
	return isOurs && err == nil, err
}
