package flagcheck

import "github.com/spf13/cobra"

// Trait is a fact about a command that the checks before every command need.
type Trait string

// The traits.
const (
	// OnlyReads says that a command and its subcommands change nothing. Any other command counts as one that writes, so that a new
	// one is strict by default.
	OnlyReads Trait = "only-reads"
	// NamesGuess makes a command say which server it has chosen, if the user has named none.
	NamesGuess Trait = "names-guess"

	skipsCheck Trait = "skips-flag-check"
)

// Annotations returns the field of a cobra.Command with this trait.
func (t Trait) Annotations() map[string]string { return map[string]string{string(t): "true"} }

// Of reports whether a command or one above it has the trait.
func (t Trait) Of(c *cobra.Command) bool {
	return c != nil && (c.Annotations[string(t)] != "" || t.Of(c.Parent()))
}
