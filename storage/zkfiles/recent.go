package zkfiles

// earlierLogs bounds the work of ForEachRecentTransaction, because a ZooKeeper without autopurge keeps all its logs.
const earlierLogs = 3

// ForEachRecentTransaction calls the given function for each transaction in the log that contains zxid, in a few logs before it, and in
// all later logs. It skips what it cannot read; Replay reports such damage if it matters.
func (d *Directory) ForEachRecentTransaction(zxid int64, each func(entry []byte)) {
	first := max(0, len(d.logs)-len(d.logsFrom(zxid))-earlierLogs)
	for _, f := range d.logs[first:] {
		_, _ = d.readLog(f.path, func(_ *logReader, _ int64, entry []byte) error {
			each(entry)
			return nil
		})
	}
}
