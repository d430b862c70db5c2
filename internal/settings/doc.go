// Package settings groups what servers, commands and the client library share about an operator's settings: where they come
// from (environment variables, connect strings, ZooKeeper's scripts), how they are read, and how a change is checked and reloaded.
//
// The settings themselves, and their files, belong in package config.
package settings
