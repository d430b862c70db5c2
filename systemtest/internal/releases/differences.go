package releases

// Kind says which comparison finds a Difference.
type Kind string

// The kinds.
const (
	Script Kind = "script" // a script in systemtest/upgrades/testdata/scripts.txt
	Test   Kind = "test"   // one of the release's own tests
	Page   Kind = "page"   // a page of the release's manual
	Metric Kind = "metric" // a name in /metrics or mntr
	Flag   Kind = "flag"   // a flag, after the words of its command
)

// Difference is an intended change in behaviour between the last release and today's code.
type Difference struct {
	Kind Kind
	Name string // a regular expression for the names of scripts or metrics; the name of a test, a page or a flag
	// Text is a regular expression. For a script, it matches the output that may differ. For a page, it matches the
	// commands to skip.
	Text string
	Why  string
}

// Accepted returns the differences of a kind between the last release and today's code.
func Accepted(kind Kind) (found []Difference) {
	for _, d := range differences {
		if d.Kind == kind {
			found = append(found, d)
		}
	}
	return found
}

// differences has every accepted difference, and is emptied after a release. A change may be listed only if it is invisible to
// programs, or if users gain by it and the changelog has the upgrade step. Otherwise, fix the code.
var differences = []Difference{
	{Test, "TestAJobEncryptsLikeItsLockAtTheServersOfAService", "", "a job no longer compares the user's $ZABKEEPER_SERVERS with its lock's cluster"},
	{Kind: Flag, Name: "backup create --host", Why: "the command reads only through the client port"},
	{Kind: Flag, Name: "lead --host", Why: "the command reads only through the client port"},
}

// Step is an upgrade step of the changelog for Go programs, as an edit of one of the last release's public tests.
type Step struct{ File, Old, New string }

// Steps make those tests compile with today's packages. The list is emptied after a release.
var Steps = []Step{
	{
		File: "client/subtree/restore_test.go",
		Old:  "require.NoError(f, subtree.Export(f.Context(), f.zk, root, " + encodeNodes + "))",
		New:  "_, err := subtree.ExportWithGaps(f.Context(), f.zk, root, " + encodeNodes + ")\n\trequire.NoError(f, err)",
	},
}

const encodeNodes = "func(n *subtree.Node) error { return json.NewEncoder(&b).Encode(n) }, func(string) {}"
