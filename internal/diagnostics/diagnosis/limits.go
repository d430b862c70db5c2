package diagnosis

// Limits are the server settings that decide whether clients can use an imported tree.
type Limits struct {
	FrameBytesMax int `json:"frame_bytes_max,omitempty"`
	ReadBytesMax  int `json:"read_bytes_max,omitempty"`
	// DisabledSchemes are the ACL schemes that are turned off on the server. An ACL entry with such a scheme admits no
	// client.
	DisabledSchemes []string `json:"disabled_schemes,omitempty"`
}
