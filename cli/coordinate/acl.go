package coordinate

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/client"
)

// aclFlag is the ACL of the znodes that a command creates. If it is nil, they are open to everyone.
type aclFlag []client.ACL

func (f *aclFlag) addTo(cmd *cobra.Command) {
	cmd.Flags().Var(f, "acl", "protect the znodes that it creates, for example with auth::cdrwa (default: open to everyone)")
}

func (f *aclFlag) Set(text string) (err error) {
	*f, err = client.ParseACL(text)
	return err
}

func (f *aclFlag) String() string {
	var entries []string
	for _, entry := range *f {
		entries = append(entries, entry.String())
	}
	return strings.Join(entries, ",")
}

func (f *aclFlag) Type() string { return "ACL" }
