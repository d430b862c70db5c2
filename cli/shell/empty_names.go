package shell

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/cli/internal/emptyname"
)

// changesCluster reports whether the command changes more than its own session.
func (c *command) changesCluster() bool {
	return c.mutates && !slices.Contains([]string{"addauth", "addWatch", "removewatches"}, c.name)
}

// trimsSlashes reports whether the command ignores extra slashes around its path. For the other commands, such slashes
// are significant.
func (c *command) trimsSlashes() bool {
	return !slices.Contains([]string{"create", "cp", "mv"}, c.name)
}

// checkEmptyNames warns about a write whose cluster or path may come from an unset variable. In some cases it refuses
// the write.
func (sh *shell) checkEmptyNames(c *command, in *input) error {
	if !c.changesCluster() {
		return nil
	}
	if err := sh.emptyCluster.WarnOrRefuse(sh.Stderr); err != nil {
		return &usageError{err.Error()}
	}
	sh.emptyCluster = "" // one warning is enough for a script
	if in.typed == "" || !c.trimsSlashes() {
		return nil
	}
	var err error
	switch empty := emptyname.InPath(in.typed); {
	// Under the name zkCli.sh, refuse the path as ZooKeeper's shell does. Commands with strictPath always refuse it.
	case sh.link.active, c.strictPath:
		err = empty.Refuse()
	// The prompt does not expand variables, so it needs no warning.
	case sh.mode != interactive:
		err = empty.WarnOrRefuse(sh.Stderr)
	}
	if err != nil {
		return &usageError{err.Error()}
	}
	return nil
}
