package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/migration/learner"
)

// quorumFlags are the flags for connections to the ports that an ensemble's servers use among themselves.
type quorumFlags struct {
	leaders       string
	ca, cert, key string
	auth          string
}

func (f *quorumFlags) addTo(c *cobra.Command) {
	f.addCertificates(c)
	c.Flags().StringVar(&f.auth, "quorum-auth", "",
		"if the servers log in to each other (quorum.auth.enableSasl): USER:PASSWORD of a QuorumLearner "+
			"($ZABKEEPER_QUORUM_AUTH)")
}

func (f *quorumFlags) addCertificates(c *cobra.Command) {
	s := c.Flags()
	s.StringVar(&f.ca, "quorum-ca", "",
		"if the ensemble's servers use TLS (sslQuorum): the certificates of the authorities to trust")
	s.StringVar(&f.cert, "quorum-cert", "", "the certificate to present to them, with its key, in PEM, PKCS12 or JKS")
	s.StringVar(&f.key, "quorum-key", "", "the key in PEM, if it is not in --quorum-cert")
}

// secure gives the observer the login and the certificates from the flags.
func (f *quorumFlags) secure(observer *learner.Learner) error {
	if auth := cmp.Or(f.auth, os.Getenv("ZABKEEPER_QUORUM_AUTH")); auth != "" {
		user, password, found := strings.Cut(auth, ":")
		if !found || user == "" {
			return errors.New("--quorum-auth must be USER:PASSWORD, from the section QuorumLearner of the JAAS file")
		}
		observer.User, observer.Password = user, password
	}
	certs, err := f.loadCertificates()
	if err == nil && certs != nil {
		observer.Dialer = certs.Dial
	}
	return err
}

// loadCertificates returns the certificates for connections between ZooKeeper's servers, or nil if these do not use TLS.
func (f *quorumFlags) loadCertificates() (*certificates.Manager, error) {
	if f.ca == "" && f.cert == "" {
		return nil, nil //nolint:nilnil // certificates are optional
	}
	return certificates.New(certificates.Options{Trusted: f.ca, Certificate: f.cert, Key: f.key,
		ClientAuth: tls.RequireAndVerifyClientCert,
		Password:   os.Getenv("ZABKEEPER_CERT_PASSWORD"), TrustedPassword: os.Getenv("ZABKEEPER_CA_PASSWORD")})
}

// findOld returns the ZooKeeper ensemble at the given address, which is the source of a copy. The argument 'to' is the
// target cluster. The TLS flags are meant for the target, so if the ensemble has no TLS, findOld falls back to
// plaintext.
func findOld(ctx context.Context, env *cluster.Environment, address string, to *cluster.Cluster) (*cluster.Cluster, error) {
	old, err := to.Old(ctx, address)
	if err != nil {
		return nil, err
	}
	if plain := old.WithoutTLS(ctx); plain != nil {
		reportPlain(env, old)
		return plain, nil
	}
	return old, nil
}

func reportPlain(env *cluster.Environment, c *cluster.Cluster) {
	_, _ = fmt.Fprintf(env.Stderr, "%s has no TLS; connecting to it without encryption and without a login\n", c)
}

// ensemble finds the ports on which a ZooKeeper ensemble's servers accept followers. It takes them from --leaders, or
// else asks the ensemble. It returns an observer that is set up to connect to those ports.
func (f *quorumFlags) ensemble(ctx context.Context, old *cluster.Cluster) (*learner.Learner, error) {
	if f.leaders != "" {
		observer := &learner.Learner{Leaders: strings.Split(f.leaders, ",")}
		migration.Complete(observer, nil)
		return observer, f.secure(observer)
	}
	ctx, cancel := old.Connecting(ctx)
	defer cancel()
	zk, err := old.Dial(ctx, client.Options{})
	if err != nil {
		return nil, console.Exit(console.StatusNoServers, fmt.Errorf("the old ensemble: %w", err))
	}
	defer remote.Close(zk)
	observer, err := migration.FindLeaders(ctx, zk, old.Addresses())
	if err != nil {
		return nil, console.Exit(console.StatusFailed, fmt.Errorf("%s: %w", old, err))
	}
	return observer, f.secure(observer)
}
