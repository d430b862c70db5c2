// Package cluster finds the servers that a command talks to, and connects to them.
//
// Every command that is a client has the same flags and the same order of precedence: an address
// argument, --server, the entry of clusters.toml that --cluster names, $ZABKEEPER_SERVERS,
// this machine's server. An entry of clusters.toml may also hold credentials and certificates; flags
// override the file, and the file overrides the environment.
package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/internal/settings/envvars"
)

// Help returns the text of 'zabkeeper help clusters', which explains how to name a cluster.
func Help() string {
	c := &cobra.Command{}
	new(Flags).AddTo(c)
	return help + console.FlagList(c.Flags())
}

// connectionFlagAnnotation is the annotation of the flags of this package, by which help texts recognize them.
const connectionFlagAnnotation = "connects"

// addTemplateFunction registers the template function ownFlags. It runs only once, because cobra keeps template
// functions for the whole process.
var addTemplateFunction = sync.OnceFunc(func() {
	cobra.AddTemplateFunc("ownFlags", func(all *pflag.FlagSet) string {
		own, others := pflag.NewFlagSet("", pflag.ContinueOnError), false
		all.VisitAll(func(f *pflag.Flag) {
			if f.Annotations[connectionFlagAnnotation] != nil {
				others = true
			} else {
				own.AddFlag(f)
			}
		})
		if !others {
			return console.FlagList(own)
		}
		return console.FlagList(own) + `
To choose servers, log in or encrypt: --server, --cluster, --auth, --tls and
others; see 'zabkeeper help clusters'.`
	})
})

// SummarizeFlags replaces the flags of this package with one sentence in the help texts of the root command and of all
// commands below it.
func SummarizeFlags(root *cobra.Command) {
	addTemplateFunction()
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), ".LocalFlags.FlagUsages", "ownFlags .LocalFlags", 1))
}

const help = `Every command that talks to servers finds them in the same way. It uses the first
of these that you give:

  an address argument, if the command takes one
  --server HOST:PORT[,HOST:PORT...][/CHROOT]
  --cluster NAME, or -c NAME: a cluster that you have named in clusters.toml
  $ZABKEEPER_SERVERS
  the server on this machine, by default localhost:2181

The server on this machine is the one at localhost:2181, or else the one in
/etc/zabkeeper/server.toml, or else the only one on port 2181. If those settings
require TLS, commands also take the certificates from them. Commands that need
admin rights prefer the server on this machine if it belongs to the named cluster.

clusters.toml is in $XDG_CONFIG_HOME/zabkeeper, by default ~/.config/zabkeeper:

  [staging]
  servers = "n1:2181,n2:2181,n3:2181/app"
  auth = "digest:anna:secret"      # or sasl:anna:secret
  ca = "/etc/zabkeeper/ca.pem"     # encrypt, and verify the servers
  cert = "/etc/zabkeeper/anna.pem"
  key = "/etc/zabkeeper/anna.key"  # if it is not in cert

Only servers is required. tls = true encrypts and trusts the system's certificate
authorities. If the file contains a password, only you may have access to it: chmod 600.

You can also put these flags before the command:

  zabkeeper -c staging get /config

An unset variable leaves an empty name, as in --server "" or deleteall /tenants/.
Commands that write refuse that.

`

// Flags are the flags of commands that are clients. All commands of a command line share one value.
type Flags struct {
	Defaults Defaults
	// ClosesOnSignal makes TERM and HUP close the sessions of the clusters that Find returns, and then end the process.
	ClosesOnSignal bool
	// ForWrites makes Find refuse what EmptyName finds.
	ForWrites bool
	// AcceptsRootChroot makes EmptyName accept HOST:PORT/, as ZooKeeper's clients do.
	AcceptsRootChroot bool

	server, name, auth string
	tls                bool
	ca, cert, key      string
	// dialer is the TLS dialer of the cluster that Find returned last. It is a pointer so that Flags stays comparable.
	dialer   *client.Dialer
	plain    bool           // see DropInheritedTLS
	borrowed *borrowedFiles // nil unless the command is a health check
	notice   autodetectNotice
	warnings io.Writer // receives warnings about addresses; Environment.Connecting sets it
}

// Defaults are the login and TLS options found in ZooKeeper's settings. They apply unless flags, clusters.toml or
// environment variables give other values.
type Defaults struct {
	Auth string // like --auth
	TLS  *certificates.Options
}

// Encrypted reports whether connections are encrypted. Find must have been called.
func (f *Flags) Encrypted() bool { return f.dialer != nil }

// AddTo adds all flags to c.
func (f *Flags) AddTo(c *cobra.Command) {
	f.AddNames(c)
	c.Flags().BoolVar(&f.tls, "tls", false, "encrypt; --ca and --cert imply it")
	annotate(c.Flags(), "tls")
	f.AddCertificates(c)
}

// AddCertificates adds the flags --ca, --cert and --key to c.
func (f *Flags) AddCertificates(c *cobra.Command) {
	flags := c.Flags()
	flags.StringVar(&f.ca, "ca", "",
		"certificate authorities to trust: a PEM, PKCS12 or JKS file (default $ZABKEEPER_CA, or the system's)")
	flags.StringVar(&f.cert, "cert", "", "certificate to log in with, and its key (default $ZABKEEPER_CERT)")
	flags.StringVar(&f.key, "key", "", "key in PEM, if it is not in --cert (default $ZABKEEPER_KEY)")
	annotate(flags, "ca", "cert", "key")
}

func annotate(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		_ = flags.SetAnnotation(name, connectionFlagAnnotation, []string{"true"}) // the flag exists
	}
}

// AddNames adds only the flags that name a cluster and a user to c.
func (f *Flags) AddNames(c *cobra.Command) {
	flags := c.Flags()
	short := "c"
	if flags.ShorthandLookup(short) != nil {
		short = ""
	}
	flags.StringVar(&f.server, "server", "",
		"HOST:PORT[,HOST:PORT...][/CHROOT] (default $ZABKEEPER_SERVERS, or this machine's server)")
	flags.StringVarP(&f.name, "cluster", short, "", "name of a cluster in clusters.toml")
	flags.StringVar(&f.auth, "auth", "",
		"SCHEME:CREDENTIALS to log in with, such as digest:anna:secret or sasl:anna:secret (default $ZABKEEPER_AUTH)")
	annotate(flags, "server", "cluster", "auth")
	complete := func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return Names(), cobra.ShellCompDirectiveNoFileComp
	}
	_ = c.RegisterFlagCompletionFunc("cluster", complete) // the flag exists
}

// Find returns the cluster at the given address. If the address is empty or only a path, it returns the cluster that
// the flags name. Once Find has loaded the certificates of this machine's server, they also apply to the clusters that
// later calls return.
func (f *Flags) Find(address string) (*Cluster, error) { return f.find(address, false) }

// FindToOperate is Find for commands that work on whole clusters. If the servers come from the environment, it drops a
// chroot that a lock has passed on, and falls back on the certificates of this machine's server if that is one of theirs.
func (f *Flags) FindToOperate(address string) (*Cluster, error) {
	return f.find(address, true)
}

func (f *Flags) find(address string, toOperate bool) (*Cluster, error) {
	p, err := f.namedProfile()
	if err != nil {
		return nil, err
	}
	if empty := f.emptyName(address, p); empty != nil && f.ForWrites {
		return nil, console.Exit(console.StatusUsage, empty)
	}
	argument, subPath := address, ""
	// An address that is only a path names a subtree of the cluster that the flags name.
	if strings.HasPrefix(address, "/") {
		subPath, address = strings.TrimSuffix(address, "/"), ""
	}
	given := cmp.Or(address, f.server, p.Servers)
	isInherited := given == ""
	if isInherited {
		given = envvars.Read().Servers
	}
	c := &Cluster{argument: argument, autodetected: given == "", warnings: f.warnings, closesOnSignal: f.ClosesOnSignal}
	if c.passedOn = isInherited && envvars.ServersArePassedOn(); c.passedOn && toOperate {
		given, _ = connectstring.Split(given)
	}
	defaultTLS := f.Defaults.TLS
	if given == "" {
		own := findOwnServer()
		given = own.address
		c.table = own.table
		if !f.tls && !p.TLS { // an explicit --tls means the system's CAs, and no client certificate
			defaultTLS = cmp.Or(defaultTLS, own.tls)
		}
	}
	if c.Servers, c.Chroot, err = parse(given + subPath); err != nil {
		return nil, err
	}
	c.warnOfHostsInChroot()
	c.name = shortName(c)
	f.notice.record(c)
	if address == "" && f.server == "" {
		c.name = cmp.Or(f.name, c.name)
	}
	if f.name == "" {
		p = jobProfile(c.Servers)
	}
	if err := f.secure(c, p, defaultTLS); err != nil {
		return nil, err
	}
	if toOperate && isInherited && !c.autodetected && c.Dialer == nil && !f.plain {
		f.borrowCertificates(c)
	}
	return c, nil
}

// borrowCertificates encrypts like this machine's server, if that belongs to c and requires TLS.
func (f *Flags) borrowCertificates(c *Cluster) {
	own, isInstalled := readOwnServer(InstalledSettings)
	if !isInstalled || own.tls == nil || !own.isNamedBy(c.Addresses()) {
		return
	}
	// If this user cannot read the files, the failed connection names the flags for certificates.
	if f.encrypt(profile{}, own.tls) == nil {
		c.Dialer = *f.dialer
	}
}

// namedProfile returns the profile that --cluster names, or an empty one.
func (f *Flags) namedProfile() (profile, error) {
	switch {
	case f.name == "":
		return profile{}, nil
	// In 'zabkeeper balance', --cluster may give addresses instead of a name.
	case strings.Contains(f.name, ":"):
		return profile{Servers: f.name}, nil
	}
	return loadProfile(f.name)
}

// secure sets a cluster's login and TLS settings, from the flags, the clusters.toml entry or the environment.
func (f *Flags) secure(c *Cluster, p profile, defaultTLS *certificates.Options) (err error) {
	if f.plain {
		return nil
	}
	auth := cmp.Or(f.auth, p.Auth, envvars.Read().Auth, f.Defaults.Auth)
	if c.scheme, c.credentials, err = splitAuth(auth); err != nil {
		return err
	}
	if err := f.encrypt(p, defaultTLS); err != nil {
		return err
	}
	if f.dialer != nil {
		c.Dialer = *f.dialer
	}
	return nil
}

// FindTable returns the cluster of a node table, with the login and the encryption that Find would use. The environment
// variables may be meant for another cluster. So a mistake in their login or certificates only causes a warning, and
// the command goes on without a login and without encryption. The mistake is still an error if the command line has
// --auth, --tls, --ca, --cert or --cluster.
func (f *Flags) FindTable(file string, warnings io.Writer) (*Cluster, error) {
	table, err := config.LoadTable(file)
	if err != nil {
		return nil, err
	}
	p, err := f.namedProfile()
	if err != nil {
		return nil, err
	}
	c := &Cluster{table: table, closesOnSignal: f.ClosesOnSignal}
	for i := range table.Rows {
		c.Servers = append(c.Servers, table.Rows[i].ClientAddress())
	}
	c.name = shortName(c)
	err = f.secure(c, p, f.Defaults.TLS)
	switch {
	case err == nil:
		return c, nil
	case f.asksForTLS() || f.auth != "":
		return nil, err
	}
	_, _ = fmt.Fprintf(warnings, "warning: going on without the login and the certificates from the environment: %v\n", err)
	f.plain = true
	c.scheme, c.credentials = "", ""
	return c, nil
}

// asksForTLS reports whether the command line asks for encryption, or names a cluster that may do so.
func (f *Flags) asksForTLS() bool { return f.tls || f.ca != "" || f.cert != "" || f.name != "" }

// InheritsTLS reports whether connections are encrypted only because the environment has asked for it.
func (f *Flags) InheritsTLS() bool { return f.Encrypted() && !f.asksForTLS() }

// DropInheritedTLS turns TLS off if only environment variables have asked for it, and reports whether it did. It is for
// commands that connect to the ports in a node table, because those variables may be meant for other ports. From then
// on, Find also leaves out the login, so that no password is sent in clear text. Clusters that Find has already
// returned keep their TLS settings and their login.
func (f *Flags) DropInheritedTLS() bool {
	if !f.InheritsTLS() {
		return false
	}
	f.dialer = nil
	f.plain = true
	return true
}

// parse reads a connect string, and explains common mistakes in it.
func parse(address string) (servers []string, chroot string, err error) {
	hosts, _ := connectstring.Split(address)
	_, isService := resolver.ServiceName(hosts)
	if strings.Contains(address, "://") && !isService {
		return nil, "", fmt.Errorf("%q is a URL; give HOST:PORT", address)
	}
	if _, err := strconv.Atoi(hosts); err == nil {
		return nil, "", fmt.Errorf("%s is a port without a host; did you mean localhost:%s?", hosts, hosts)
	}
	servers, chroot, err = client.ParseConnectString(connectstring.Normalize(address))
	if err != nil {
		return nil, "", errors.New(strings.TrimPrefix(err.Error(), client.ErrOptions.Error()+": "))
	}
	return servers, chroot, nil
}

func splitAuth(auth string) (scheme, credentials string, err error) {
	if auth == "" {
		return "", "", nil
	}
	scheme, credentials, found := strings.Cut(auth, ":")
	if user, _, _ := strings.Cut(credentials, ":"); !found || scheme == "" || user == "" {
		// The message leaves out the value, which may be a password.
		return "", "", errors.New("--auth must be SCHEME:CREDENTIALS, such as digest:anna:secret or sasl:anna:secret")
	}
	return scheme, credentials, nil
}

// encrypt loads the certificates if the user has asked for encryption.
func (f *Flags) encrypt(p profile, byDefault *certificates.Options) error {
	env := envvars.Read()
	o := certificates.Options{
		Trusted:         cmp.Or(f.ca, p.CA, env.CA),
		Certificate:     cmp.Or(f.cert, p.Cert, env.Cert),
		Key:             cmp.Or(f.key, p.Key, env.Key),
		Password:        env.CertPassword,
		TrustedPassword: env.CAPassword,
	}
	named := o.Trusted != "" || o.Certificate != ""
	if !named && byDefault != nil {
		o = *byDefault
	} else if !named && !f.tls && !p.TLS {
		return nil
	}
	certs, err := certificates.New(o)
	if !named && byDefault != nil && f.borrowed != nil && !errors.Is(err, fs.ErrPermission) {
		*f.borrowed = borrowedFiles{file: cmp.Or(o.Certificate, o.Trusted), unusable: err}
		if err != nil {
			f.dialer = new(dialUnverified)
			return nil
		}
	}
	if err == nil {
		f.dialer = new(certs.Dial)
	}
	return err
}
