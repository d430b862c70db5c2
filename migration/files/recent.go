package files

// earlierLogs bounds the work of Recent, because a ZooKeeper without autopurge keeps all its logs.
const earlierLogs = 3

// Recent calls each for the transactions of the log that contains zxid, of a few logs before it, and of all later logs.
// It skips what it cannot read; Replay reports such damage if it matters.
func (d *Directory) Recent(zxid int64, each func(entry []byte)) {
	first := max(0, len(d.logs)-len(d.logsFrom(zxid))-earlierLogs)
	for _, f := range d.logs[first:] {
		_, _ = d.readLog(f.path, func(_ *logReader, _ int64, entry []byte) error {
			each(entry)
			return nil
		})
	}
}
