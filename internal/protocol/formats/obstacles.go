package formats

import "fmt"

// FullDisk returns the message that explains why a member could not record a new format: its disk is full. The leader
// reports this about itself, and 'node format' reports it about the other members.
func FullDisk(server uint32) string { return fmt.Sprintf("the disk of server %d is full", server) }
