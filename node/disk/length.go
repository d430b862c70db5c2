package disk

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// LogBytesAfter returns approximately how many bytes of records ReadLog can return after z. It does not use the disk,
// and any goroutine may call it.
func (d *Disk) LogBytesAfter(z zxid.Zxid) int64 { return d.log.BytesAfter(z) }
