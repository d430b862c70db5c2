package files

// Purge removes old files by the rules of ZooKeeper's own tool. It keeps the newest keep snapshots, and removes the
// older snapshots and the logs that end before the oldest kept snapshot. It returns how many files it has removed.
// After a crash, Purge can be repeated.
func (d *Directory) Purge(keep int) (removed int, err error) {
	if len(d.snapshots) <= keep {
		return 0, nil
	}
	oldest, old := d.snapshots[keep-1].zxid, d.snapshots[keep:]
	for i, next := range d.logs[min(1, len(d.logs)):] {
		if next.zxid <= oldest {
			old = append(old[:len(old):len(old)], d.logs[i]) // remove logs after the snapshots that need them
		}
	}
	return d.remove(old)
}
