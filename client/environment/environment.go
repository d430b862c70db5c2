// Package environment gives a Go program the servers, the certificates and the login that zabkeeper's commands take from
// the environment.
//
// It is separate from package client, which never reads the environment and links no third-party code. This package links
// the libraries that read PKCS12 and JKS files.
package environment

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/internal/settings/envvars"
)

// Options returns the options that these variables describe. A program can set further ones before it dials.
//
//	ZABKEEPER_SERVERS        HOST:PORT[,HOST:PORT...][/CHROOT]; the default is localhost:2181
//	ZABKEEPER_CA             the certificate authorities to trust; the default is the system's
//	ZABKEEPER_CERT           the client's certificate, and its key
//	ZABKEEPER_KEY            the key, if it is in a PEM file of its own
//	ZABKEEPER_CA_PASSWORD    the password of a PKCS12 or JKS file
//	ZABKEEPER_CERT_PASSWORD  the same, or that of an encrypted key
//	ZABKEEPER_AUTH           digest:USER:PASSWORD or sasl:USER:PASSWORD
//
// With ZABKEEPER_CA or ZABKEEPER_CERT, the options have a Dialer that encrypts. Do not replace it, and leave TLS nil.
// If the files that these variables name have changed, the Dialer reads them again for the next connection. If it
// cannot use them, it keeps the earlier certificates, and warns through slog's default logger.
//
// In the job of 'zabkeeper lock' or 'elect', the options have that command's servers and certificates, unless the user
// has set ZABKEEPER_SERVERS.
//
// Every error names its variable and wraps client.ErrOptions. None contains a password.
func Options() (client.Options, error) {
	v := envvars.Read()
	var o client.Options
	var err error
	o.Servers, o.Chroot, err = client.ParseConnectString(connectstring.Normalize(cmp.Or(v.Servers, "localhost")))
	if err != nil {
		return client.Options{}, fmt.Errorf("ZABKEEPER_SERVERS: %w", err)
	}
	if err := addLogin(&o, v.Auth); err != nil {
		return client.Options{}, err
	}
	if err := addEncryption(&o, v, envvars.JobAt(o.Servers)); err != nil {
		return client.Options{}, err
	}
	return o, nil
}

func addLogin(o *client.Options, auth string) error {
	scheme, credentials, _ := strings.Cut(auth, ":")
	user, password, hasPassword := strings.Cut(credentials, ":")
	isComplete := user != "" && hasPassword
	switch {
	case auth == "":
	case scheme == "digest" && isComplete:
		o.Digest = &client.Digest{User: user, Password: password}
	case scheme == "sasl" && isComplete:
		o.SASL = &client.SASL{User: user, Password: password}
	default: // the message leaves out the value, which may be a password
		return fmt.Errorf("%w: ZABKEEPER_AUTH must be digest:USER:PASSWORD or sasl:USER:PASSWORD", client.ErrOptions)
	}
	return nil
}

func addEncryption(o *client.Options, v envvars.Values, job envvars.Job) error {
	v.CA, v.Cert, v.Key = cmp.Or(job.CA, v.CA), cmp.Or(job.Cert, v.Cert), cmp.Or(job.Key, v.Key)
	if v.Key != "" && v.Cert == "" {
		return fmt.Errorf("%w: ZABKEEPER_KEY is set, but ZABKEEPER_CERT does not name its certificate", client.ErrOptions)
	}
	if v.CA == "" && v.Cert == "" && !job.TLS {
		return nil
	}
	manager, err := certificates.New(certificates.Options{
		Certificate:     v.Cert,
		Key:             v.Key,
		Password:        v.CertPassword,
		Trusted:         v.CA,
		TrustedPassword: v.CAPassword,
		Changed:         warnOfUnusableFiles,
	})
	if err != nil {
		return fmt.Errorf("%w: check ZABKEEPER_CA and ZABKEEPER_CERT: %w", client.ErrOptions, err)
	}
	o.Dialer = manager.Dial
	// Resolve the names ahead of time. The client does that itself only if no Dialer is set.
	resolver.Prefetch(o.Servers...)
	return nil
}

func warnOfUnusableFiles(err error) {
	if err != nil {
		slog.Warn("cannot use the changed certificates for ZooKeeper; keeping the earlier ones", "reason", err)
	}
}
