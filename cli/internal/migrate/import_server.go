package migrate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

// serverImport copies the tree of a running server to an empty cluster.
type serverImport struct {
	env    *cluster.Environment
	logins []string // for the source, as SCHEME:CREDENTIALS
	dryRun bool
}

func (im serverImport) run(c *cobra.Command, args []string) error {
	for flag := range strings.FieldsSeq("logs incomplete " + exportFlags) {
		if c.Flags().Changed(flag) {
			return fmt.Errorf("--%s does not apply to an import from a running server; remove it", flag)
		}
	}
	from, to, err := findBoth(c.Context(), im.env, args, len(im.logins) > 0)
	switch {
	case err != nil:
		return err
	case from.Chroot != "" || to.Chroot != "":
		return errors.New("an import from a running server copies the whole tree; remove the path from the address, or use 'export'")
	case slices.ContainsFunc(from.Addresses(), func(server string) bool { return slices.Contains(to.Addresses(), server) }):
		return errors.New("both addresses name the same server; name the old cluster first, and then the new one")
	}
	// The login of --auth is the new cluster's, and the old one must not learn its password.
	from = &cluster.Cluster{Servers: from.Servers, Dialer: from.Dialer}
	old, err := migration.NewServerImport(c.Context(), from.Connect)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer old.Close()
	if err := old.LogIn(im.logins); err != nil {
		return console.Failed(err)
	}
	to.Patient = true
	to.Outages = im.env.Stderr
	copier := migration.NewCopier(c.Context(), cluster.DialOperator(to))
	defer copier.Close()
	if _, err := copier.CheckEmpty(); errors.Is(err, client.ErrUnsupported) {
		return console.Failed(fmt.Errorf("%s is not a zabkeeper cluster; name the old cluster first, and then the new one", to))
	} else if err != nil {
		return console.Failed(fmt.Errorf("%s: %w", to, err))
	}
	limits := migration.AskLimits(c.Context(), to.Asker(), to.Addresses())
	summary, err := im.transfer(old, copier)
	warnings := old.Warnings(summary, limits)
	printWarnings(im.env.Stderr, warnings) // even after a failure
	// The error may quote a znode's name, so unprintable characters must be escaped.
	if err != nil {
		return console.Failed(errors.New(wording.PrintableLine(err.Error())))
	}
	im.report(im.env.Stderr, summary, warnings)
	return nil
}

// transfer copies the tree or, in a dry run, only reads it.
func (im serverImport) transfer(old *migration.ServerImport, copier *migration.Copier) (migration.Imported, error) {
	stopProgress := console.ShowProgress(im.env.Stderr, func() string {
		read, checked := old.Progress()
		if checked > 0 {
			return fmt.Sprintf("%d of %d nodes checked for changes", checked, read)
		}
		return wording.Plural(int(read), "node") + " read"
	})
	defer stopProgress()
	if im.dryRun {
		return old.Rehearse()
	}
	return old.Run(copier)
}

func (im serverImport) report(out io.Writer, s migration.Imported, warnings []string) {
	if s.Ephemerals > 0 {
		_, _ = fmt.Fprintf(out, "warning: left out %s; if clients still use the old cluster, the copy will lack their later writes\n",
			wording.Plural(s.Ephemerals, "ephemeral node"))
	}
	if s.Keeper {
		_, _ = fmt.Fprintln(out, "ClickHouse Keeper does not show its next sequence numbers, so some are skipped.")
	}
	if !s.Kinds {
		_, _ = fmt.Fprintln(out, "Containers and TTL nodes that the old server does not show as such become persistent.")
	}
	format := "%s, up to transaction 0x%x\nThe cluster now serves clients. They need new sessions.\n"
	if im.dryRun {
		format = dryRunVerdict(warnings) + " import will copy %s, up to transaction 0x%x\n"
	}
	_, _ = fmt.Fprintf(out, format, wording.Plural(s.Nodes, "node"), s.Zxid)
}
