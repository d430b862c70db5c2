//go:build !linux

package socket

import "errors"

// LimitBuffers is needed only on Linux, whose control groups count the buffers of sockets.
func (l *Listener) LimitBuffers(int) (granted int, err error) { return 0, errors.ErrUnsupported }
