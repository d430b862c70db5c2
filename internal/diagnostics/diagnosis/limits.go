package diagnosis

import "github.com/zabkeeper/zabkeeper/internal/system/disklimit"

// Limits are the server settings that decide whether clients can use an imported tree.
type Limits struct {
	FrameBytesMax int `json:"frame_bytes_max,omitempty"`
	ReadBytesMax  int `json:"read_bytes_max,omitempty"`
	// DisabledSchemes are the ACL schemes that are turned off on the server. An ACL entry with such a scheme admits no
	// client.
	DisabledSchemes []string `json:"disabled_schemes,omitempty"`
	// Disk is zero if the server does not report it.
	Disk DiskLimits `json:"data_disk,omitzero"`
}

// DiskLimits say how the disks limit the tree.
type DiskLimits struct {
	disklimit.Disk // the server's own
	// TreeBytesMax is the size of the largest tree that the disks of a quorum can carry; 0 for no limit.
	TreeBytesMax int64 `json:"carried_tree_bytes"`
	// If the tree is near what this disk can carry, one of these says why.
	FilledByOthers bool `json:"filled_by_others,omitempty"`
	FilledByTree   bool `json:"filled_by_tree,omitempty"`
}

// adviseByCause replaces the advice on the disks' limit if other files fill every disk that is near its limit. That limit is the
// cluster's, so the advice changes for all servers. If the tree fills any disk, the general advice stays, which names both causes.
func adviseByCause(findings []Finding, servers []Server) {
	var byOthers, byTree bool
	for i := range servers {
		if self := servers[i].Self; self != nil {
			byOthers = byOthers || self.Limits.Disk.FilledByOthers
			byTree = byTree || self.Limits.Disk.FilledByTree
		}
	}
	if !byOthers || byTree {
		return
	}
	for i := range findings {
		if f := &findings[i]; f.Code == DiskLimit || f.Code == DiskLimitNear {
			f.Next = FreeTheDisk
		}
	}
}
