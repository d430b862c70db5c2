package recipes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"

	"github.com/zabkeeper/zabkeeper/client"
)

// ErrValue is what Values and Follow report for data that they cannot decode.
var ErrValue = errors.New("not a usable value")

// Versioned is a znode's decoded data.
type Versioned[T any] struct {
	Value   T
	Version int32 // for a Client.Set that must not overwrite a later value; it starts again if the znode is created again
}

// errBreak ends a recipe's loop because the caller's loop has ended.
var errBreak = errors.New("the loop has ended")

// Values iterates over the value of the znode at path: at once, and after every change. It is meant for the settings of a program. The
// function 'decode' reads the data in any format, and may also check it.
//
// Guarantees: the loop always gets the latest value in the end, but may miss older values if changes follow each other quickly. If the
// znode does not exist, it gets client.ErrNoNode, and if 'decode' fails, ErrValue. A program should then keep its current settings,
// and the loop goes on. Any other error is the last one; it says why ctx or the client has ended, or why the servers refuse the read.
func Values[T any](ctx context.Context, c *client.Client, path string, decode func(data []byte) (T, error)) iter.Seq2[Versioned[T], error] {
	return func(yield func(Versioned[T], error) bool) {
		if err := follow(ctx, c, path, decode, yield); !errors.Is(err, errBreak) {
			yield(Versioned[T]{}, err)
		}
	}
}

// Follow is Values for JSON, with a function instead of a loop. The data must be JSON even if T is a string. All calls of 'apply' come
// from the goroutine that called Follow. Follow returns when ctx or the client ends, with the reason.
func Follow[T any](ctx context.Context, c *client.Client, path string, apply func(value T, err error)) error {
	decode := func(data []byte) (value T, err error) {
		err = json.Unmarshal(data, &value)
		return value, err
	}
	return follow(ctx, c, path, decode, func(v Versioned[T], err error) bool {
		apply(v.Value, err)
		return true
	})
}

func follow[T any](ctx context.Context, c *client.Client, path string, decode func([]byte) (T, error), yield func(Versioned[T], error) bool) error {
	return retryInNewSession(ctx, c, func(ctx context.Context) error {
		for {
			var data []byte
			var stat client.Stat
			var readErr *client.OpError
			changed, exists, err := orCreation(ctx, c, path, func() (w watch, err error) {
				data, stat, w, err = getW(ctx, c, path)
				readErr, _ = errors.AsType[*client.OpError](err)
				return w, err
			})
			if err != nil {
				return err
			}
			v := Versioned[T]{Version: stat.Version}
			if !exists {
				// Reuse the cause of the failed read, because it says so if the chroot is missing.
				err = &client.OpError{Op: "read", Path: path, Err: readErr.Err}
			} else if value, wrong := decode(data); wrong != nil {
				err = fmt.Errorf("%s: %w: %w", path, ErrValue, wrong)
			} else {
				v.Value = value
			}
			if !yield(v, err) {
				changed.stop()
				return errBreak
			}
			if _, err := changed.await(ctx); err != nil {
				return err
			}
		}
	})
}
