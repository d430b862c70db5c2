//go:build !linux

package reload

import (
	"errors"
	"net"
)

func listen() (*net.UnixListener, error) { return nil, errors.ErrUnsupported }

func dial(int) (net.Conn, error) { return nil, errors.ErrUnsupported }

func isOperator(*net.UnixConn) bool { return false }
