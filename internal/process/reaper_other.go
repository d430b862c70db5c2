//go:build !linux

package process

// Start does nothing, because only a Linux container makes an ordinary program process 1.
func (r *Reaper) Start() (stop func()) { return func() {} }

func reapUntil(int) {}
