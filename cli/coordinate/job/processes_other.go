//go:build unix && !linux

package job

func (j *Job) processes() (pids []int, listed bool) { return nil, false }
