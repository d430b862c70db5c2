package config

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
)

// stagedReader returns a function like readFile that reads the staged version of a file, which is the one that is about
// to be installed. The folder may be nil.
func stagedReader(staged *staging.Folder) func(string) ([]byte, error) {
	return func(path string) ([]byte, error) { return readFile(staged.Path(path)) }
}

// inputFiles returns the fields that name a file which the server reads, but never writes.
func (c *Config) inputFiles() []*string {
	return slices.Concat([]*string{&c.Nodes, &c.AccessFile, &c.SASL.JAASFile, &c.SASL.Keytab, &c.ServerTLS.SecretFile},
		c.TLS.paths(), c.TLS.rolePaths(), c.ServerTLS.paths(), c.ServerTLS.rolePaths(), c.HTTPTLS.paths(), c.AdminTLS.paths())
}

// useStaged makes the settings name the staged versions of their files. The folder may be nil.
func (c *Config) useStaged(staged *staging.Folder) {
	for _, path := range c.inputFiles() {
		*path = staged.Path(*path)
	}
}
