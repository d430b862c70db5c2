package clients

import "testing"

// TestJavaRows runs ClientRows.java, which uses ZooKeeper's own client library.
func TestJavaRows(t *testing.T) {
	compareRows(t, program("java", java(compile(t, "ClientRows.java"), "ClientRows")...))
}
