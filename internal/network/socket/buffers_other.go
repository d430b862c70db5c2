//go:build !linux

package socket

import "errors"

// LimitBuffers is not supported here. It is needed only on Linux, where cgroups count socket buffers as memory.
func (l *Listener) LimitBuffers(int) (granted int, err error) { return 0, errors.ErrUnsupported }
