package diagnosis

// Limits are the settings that decide whether a server's clients can use an imported tree.
type Limits struct {
	FrameBytesMax int `json:"frame_bytes_max,omitempty"`
	ReadBytesMax  int `json:"read_bytes_max,omitempty"`
	// DisabledSchemes are those whose entries in an ACL admit no client.
	DisabledSchemes []string `json:"disabled_schemes,omitempty"`
}
