package recipes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
)

// ErrValue is what Follow reports for data that it cannot decode.
var ErrValue = errors.New("not a usable value")

// Follow calls the function 'apply' with the value of the znode at path, at once and after every change. It is meant
// for the settings of a program. The znode's data must be a T in JSON, even if T is a string. For data in another
// format, use Cache.
//
// Guarantees: all calls come from the goroutine that called Follow. The function always gets the latest value in the
// end, but may miss older values if changes follow each other quickly. If the znode does not exist, the function gets
// client.ErrNoNode. If the data is not a T, it gets ErrValue. A program should then keep its current settings.
//
// Follow returns when ctx or the client ends, with the reason.
func Follow[T any](ctx context.Context, c *client.Client, path string, apply func(value T, err error)) error {
	return retryInNewSession(ctx, c, func(ctx context.Context) error {
		for {
			var data []byte
			var readErr *client.OpError
			changed, exists, err := orCreation(ctx, c, path, func() (w watch, err error) {
				data, _, w, err = getW(ctx, c, path)
				readErr, _ = errors.AsType[*client.OpError](err)
				return w, err
			})
			if err != nil {
				return err
			}
			var value T
			if !exists {
				// Reuse the cause of the failed read, because it says so if the chroot is missing.
				err = &client.OpError{Op: "read", Path: path, Err: readErr.Err}
			} else if wrong := json.Unmarshal(data, &value); wrong != nil {
				var none T
				value, err = none, fmt.Errorf("%s: %w: %w", path, ErrValue, wrong)
			}
			apply(value, err)
			if _, err := changed.await(ctx); err != nil {
				return err
			}
		}
	})
}
