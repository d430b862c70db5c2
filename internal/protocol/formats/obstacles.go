package formats

import "fmt"

// FullDisk describes a member that could not record a new format. The leader says that of itself, and 'node format' of the others.
func FullDisk(server uint32) string { return fmt.Sprintf("the disk of server %d is full", server) }
