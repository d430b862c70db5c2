//go:build !linux

package process

// HidePassword does nothing on this system.
func HidePassword() {}
