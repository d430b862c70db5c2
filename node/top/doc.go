// Package top tells operators what the clients of a cluster do, and who they are.
package top
