package node

import (
	"os"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
)

// measureAuditLog measures the audit log and its disk. It may block.
func (n *Node) measureAuditLog(space func(string) diskspace.Space) diskspace.AuditFile {
	var file diskspace.AuditFile
	path := n.opt.AuditLog.Path()
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		file = diskspace.AuditFile{Bytes: info.Size(), Disk: space(path)}
	}
	n.auditFile.Store(&file)
	n.disk.SpaceGauge().UpdateAuditPurgeRequest(file)
	return file
}

// limitAuditLogSpace keeps the audit log from taking the last space of the data's disk.
func (n *Node) limitAuditLogSpace(space func(string) diskspace.Space) {
	n.opt.AuditLog.DropEntriesWhen(func() bool {
		n.state.RLock()
		treeBytes := n.state.Current().Tree.Bytes()
		n.state.RUnlock()
		return n.disk.SpaceGauge().AuditLogMustDropEntries(n.measureAuditLog(space), treeBytes)
	})
}

// auditStatus returns the latest measurement of the audit log. It does not wait for the disk.
func (n *Node) auditStatus() diskspace.AuditStatus {
	log := n.opt.AuditLog
	if log == nil {
		return diskspace.AuditStatus{}
	}
	status := diskspace.AuditStatus{Path: log.Path(), Lost: log.LostEntries()}
	if file := n.auditFile.Load(); file != nil {
		status.AuditFile = *file
	}
	return status
}
