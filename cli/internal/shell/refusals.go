package shell

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
)

// Strictness says which mistakes in its flags the shell's command with this name refuses.
func Strictness(name string) flagcheck.Strictness {
	if commandNamed(name).changesCluster() {
		return flagcheck.Writes
	}
	return flagcheck.Reads
}

// changesCluster reports whether the command changes more than its own session.
func (c *command) changesCluster() bool {
	return c.mutates && !slices.Contains([]string{"addauth", "addWatch", "removewatches"}, c.name)
}

// trimsSlashes reports whether the command ignores extra slashes around its path. For the other commands, such slashes
// are significant.
func (c *command) trimsSlashes() bool {
	return !slices.Contains([]string{"create", "cp", "mv"}, c.name)
}

// isStrict reports whether the command refuses empty, repeated and misplaced words. The prompt is lenient, because it
// expands no variables, and shows its cluster.
func (sh *shell) isStrict(c *command) bool { return c.changesCluster() && sh.mode != interactive }

// checkFlags refuses the flags that a command would not obey, or warns of them. The argument 'in' is the result of
// parsing the words.
func (sh *shell) checkFlags(c *command, in *input, words []string) error {
	if in.flags.NFlag() == 0 {
		return nil
	}
	strictness := flagcheck.Reads
	if sh.isStrict(c) {
		strictness = flagcheck.Writes
	}
	findings := flagcheck.ShellCommand(c.name, c.flagRules, in.flags, protectNumbers(c.withDoubleDashes(words)))
	return asUsageError(findings.Enforce(sh.Stderr, strictness))
}

// noteAddress remembers whether the address that the user has given may come from an unset variable.
func (sh *shell) noteAddress(address string) {
	sh.emptyChroot = sh.flags.EmptyNameInPath(address, true)
	if address == "" {
		sh.emptyCluster = flagcheck.EmptyInAddress(address)
	} else {
		sh.emptyCluster = sh.flags.EmptyName(address)
	}
}

// checkTarget refuses a write whose cluster or arguments may come from an unset variable. It also refuses such a path for stat,
// because scripts take its success as proof that a znode exists.
func (sh *shell) checkTarget(c *command, in *input) error {
	if c.name == "stat" && sh.mode != interactive && !sh.link.active {
		return asUsageError(cmp.Or(sh.emptyChroot, c.emptyName(in)))
	}
	if !sh.isStrict(c) {
		return nil
	}
	if sh.refusedFlag != nil {
		return sh.refusedFlag
	}
	err := cmp.Or(sh.emptyCluster, c.emptyArgument(in))
	// A path that keeps its slashes is invalid anyway. Scripts compare the text of that error, so it stays.
	if keepsError := !c.trimsSlashes() && (sh.mode == script || sh.link.active); !keepsError {
		err = cmp.Or(err, c.emptyName(in))
	}
	return asUsageError(err)
}

// emptyName returns an error for a path with an empty name.
func (c *command) emptyName(in *input) error {
	paths := in.typedArgs[:min(c.paths, len(in.typedArgs))]
	if isIntoFolder := len(paths) == 2 && strings.HasSuffix(paths[1], "/"); isIntoFolder { // a habit from Unix's cp and mv
		return checkPaths(in.args[0], in.args[1])
	}
	for _, path := range paths {
		// The sequence number completes the name, as in 'create -s /queue/'.
		if c.name == "create" && in.bool("sequential") && path != "/" && !strings.HasSuffix(path, "//") {
			path = strings.TrimSuffix(path, "/")
		}
		if err := flagcheck.EmptyInPath(path); err != nil {
			return err
		}
	}
	return nil
}

// emptyArgument returns an error for an empty argument that is not data.
func (c *command) emptyArgument(in *input) error {
	for i, arg := range in.typedArgs {
		if isData := c.restOfLine || c.takesData && i == c.paths; arg == "" && !isData {
			return flagcheck.Empty("an argument")
		}
	}
	return nil
}

func asUsageError(err error) error {
	if err == nil {
		return nil
	}
	return &usageError{err.Error()}
}
