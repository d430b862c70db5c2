package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

const day = 24 * time.Hour

// certRequest has the flags of 'cert'.
type certRequest struct {
	certificates.Order

	nodes   string
	days    int
	foreign bool
	format  console.Format
}

func newCertCommand(env *cluster.Environment) *cobra.Command {
	var r certRequest
	c := &cobra.Command{
		Use:   "cert",
		Short: "Create certificates for servers and clients",
		Long: `Create an authority, a certificate for every server in a node table, and one for
clients. Do this on one machine, and copy the files to the others.

Run it again to renew all certificates in the directory. The authority stays, and each
certificate keeps its names and gets new ones from the node table and --host. Running
servers and clients use the new files for new connections, after about a second.

If --client names a new client, the sound certificates stay. It renews those that
--if-needed would, and those that expire within 30 days and a quarter of --days, but
none that would then expire sooner.

With --if-needed, it makes only the certificates that are missing, lack a name, or
expire within 30 days (or a quarter of their lifetime, if that is less). Standard output
has the files that it has written, and is empty if there are none. It creates an
authority only in a directory without certificates.

A file without a private key is never overwritten. If it was asked for, the command
makes the others, and exits with 1.

The old certificates stay valid. If a key has leaked, create a new authority in an empty
directory, and name the old directory with --names-from.

Copy only ca.pem and its own server-N.pem to each server. Keep ca-key.pem away from the
servers, because its holder can create certificates.`,
		Example: `  zabkeeper cert --nodes nodes.txt --dir tls
  zabkeeper serve --id 1 --nodes nodes.txt --data /var/lib/zabkeeper --tls-dir tls
  zabkeeper cli --ca tls/ca.pem --cert tls/client.pem 10.0.0.1:2181`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			r.ClientsNamed = c.Flags().Changed("client") && len(r.Clients) > 0
			if r.days < 1 {
				return errors.New("--days: at least 1")
			}
			r.Validity = time.Duration(r.days) * day
			if err := r.readServers(); err != nil {
				return err
			}
			if r.foreign {
				return r.printForeign(env)
			}
			return r.run(env)
		},
	}
	f := c.Flags()
	f.StringVar(&r.nodes, "nodes", "", "the node table (default: the servers that have certificates, or one standalone server)")
	f.StringVar(&r.Dir, "dir", "tls", "directory for the files")
	f.StringVar(&r.NamesFrom, "names-from", "", "also create the certificates that this `directory` has, with the same names")
	f.StringSliceVar(&r.Hosts, "host", nil, "another name or address of the servers, such as a load balancer's")
	f.StringSliceVar(&r.Clients, "client", []string{"client"}, "names of clients, or '' for none: the subject is CN=NAME")
	f.IntVar(&r.days, "days", 365, "how long the certificates are valid")
	f.BoolVar(&r.IfNeeded, "if-needed", false, "make only the certificates that are missing, lack a name or expire soon")
	f.BoolVar(&r.foreign, "foreign", false, "make nothing, and list the servers' certificates that are for other machines than those of --nodes")
	r.format.AddTo(c)
	flagcheck.Declare(c,
		flagcheck.With("foreign").Reads("foreign nodes dir output"),
		flagcheck.MayBeEmpty("client"), // it asks for no client's certificate
	)
	return c
}

// printForeign shows whether the directory has served another cluster. It needs no key of the authority.
func (r *certRequest) printForeign(env *cluster.Environment) error {
	if r.nodes == "" {
		return errors.New("--foreign compares the certificates with a node table; name that with --nodes")
	}
	if _, err := os.ReadDir(r.Dir); err != nil {
		return console.Failed(err)
	}
	hosts := map[string]string{}
	for _, s := range r.Servers {
		hosts[certificates.ServerFile(s.ID)] = s.Host
	}
	foreign := certificates.Foreign(r.Dir, hosts)
	if r.format != console.Text {
		list := []map[string]any{}
		for _, c := range foreign {
			list = append(list, map[string]any{"file": filepath.Join(r.Dir, c.File), "names": c.Hosts})
		}
		return console.Failed(r.format.Write(env.Stdout, map[string]any{"foreign": list}))
	}
	for _, c := range foreign {
		_, _ = fmt.Fprintf(env.Stdout, "%s was made for %s\n", c.File, strings.Join(c.Hosts, ", "))
	}
	return nil
}

// run makes the certificates. It fails in the end if a file is unmet, because a renewal would otherwise let that
// certificate expire unnoticed.
func (r *certRequest) run(env *cluster.Environment) error {
	if err := r.Validate(); err != nil {
		return err
	}
	plan, err := r.Plan()
	warnOfSkipped(env.Stderr, plan)
	if err != nil {
		return console.Failed(err)
	}
	if plan.NewAuthority {
		_, _ = fmt.Fprintf(env.Stderr, "creating a new certificate authority (CA) in %s; give each server ca.pem and its own "+
			"certificate, because servers refuse certificates of another CA, and keep ca-key.pem away from them\n", r.Dir)
	}
	if err := certificates.Make(r.Dir, r.Validity, plan.Requests()); err != nil {
		return console.Failed(fmt.Errorf("certificates: %w", err))
	}
	if err := r.print(env.Stdout, r.result(plan)); err != nil {
		return console.Failed(err)
	}
	r.explain(env.Stderr, plan)
	r.warnOfAuthority(env.Stderr)
	if len(plan.Unmet) > 0 {
		return console.Failed(fmt.Errorf("could not check or renew %s; see the warning above", strings.Join(plan.Unmet, ", ")))
	}
	return nil
}

// readServers adds the servers of --nodes to the order.
func (r *certRequest) readServers() error {
	if r.nodes == "" {
		return nil
	}
	table, err := config.LoadTable(r.nodes)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	for _, row := range table.Rows {
		r.Servers = append(r.Servers, certificates.Server{ID: row.ID, Host: row.Host})
	}
	return nil
}
