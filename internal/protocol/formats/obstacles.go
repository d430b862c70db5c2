package formats

import "fmt"

// FullDisk returns the obstacle text for a member that could not record a new format because its disk is full. The
// leader reports this about itself, and 'node format' reports it about the other members.
func FullDisk(server uint32) string { return fmt.Sprintf("the disk of server %d is full", server) }
