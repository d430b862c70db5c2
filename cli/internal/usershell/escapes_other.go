//go:build !windows

package usershell

import "io"

// EnableEscapes does nothing, because terminals obey escape sequences by themselves.
func EnableEscapes(io.Writer) {}
