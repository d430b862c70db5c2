package encryption

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// TryHandshakes tries the TLS handshakes that the server will make, with the server's own certificates. It skips files that
// cannot be opened, because the caller reports them.
// The other servers dial this one at the given host, which is "" if it is unknown.
func TryHandshakes(ctx context.Context, c *config.Config, t *config.Table, host string) (mistakes, warnings config.Problems) {
	k := &Keys{Config: c, Log: zerolog.Nop(), Strict: true, skipped: func(why error) {
		warnings = append(warnings, config.Problem{What: describeSkipped(why) + ": " + why.Error()})
	}}
	var forClients []*config.Certificates // the certificates that clients see
	if c.TLS.Enabled() {
		forClients = append(forClients, c.TLS.Accepting())
	}
	for _, h := range []*config.HTTPS{&c.HTTPTLS, &c.AdminTLS} {
		if h.Address != "" {
			forClients = append(forClients, h.Effective(c.TLS.Accepting()))
		}
	}
	for _, files := range forClients {
		certs, err := k.certificatesForClients(files, nil)
		if err != nil {
			continue
		}
		warnings = addUnusableCAWarnings(warnings, certs)
		if err := certs.RehearseWithClient(ctx); err != nil {
			mistakes = append(mistakes, config.Problem{Value: "TLS for clients", What: err.Error()})
		}
	}
	serverTLS := &c.ServerTLS
	if !serverTLS.Enabled && !serverTLS.Unified || serverTLS.SecretFile != "" || !hasPeerPorts(t) {
		return mistakes, warnings
	}
	certs, err := k.certificatesForPeers(serverTLS, t)
	if err != nil {
		return mistakes, warnings
	}
	warnings = addUnusableCAWarnings(warnings, certs)
	err = certs.Rehearse(ctx, host)
	mayWork := false
	if err == nil && serverTLS.CheckHosts {
		mayWork, err = serverNames{c: c, table: t}.checkDialingCertificate(certs.DialingCertificate())
		// The certificate may name a host that only the others know. A single server calls no other, or has members that its table lacks.
		mayWork = mayWork || host == "" || len(t.Rows) == 1
	}
	if err == nil {
		return mistakes, warnings
	}
	problem := config.Problem{Value: "TLS between servers", What: err.Error()}
	switch {
	case !serverTLS.Enabled:
		problem.Fix = "correct that before the servers begin to use TLS"
	case mayWork:
	case errors.Is(err, certificates.ErrNotTrusted) && certs.MayTrustOthersOnly(len(t.Rows)):
		problem.Fix = "make sure that the other servers trust it"
	default:
		return append(mistakes, problem), warnings
	}
	return mistakes, append(warnings, problem)
}

// reloadDryRunTimeout keeps slow DNS from delaying the result of a reload.
const reloadDryRunTimeout = time.Second

// HandshakeWarnings describes the handshakes that fail in a dry run, as with another server's certificate. They do not
// fail a reload, because a server can work although it fails the dry run.
func HandshakeWarnings(c *config.Config, t *config.Table, host string) (texts []string) {
	ctx, cancel := context.WithTimeout(context.Background(), reloadDryRunTimeout)
	defer cancel()
	mistakes, _ := TryHandshakes(ctx, c, t, host)
	if ctx.Err() != nil { // a timeout says nothing about the files
		return nil
	}
	for _, mistake := range mistakes {
		texts = append(texts, mistake.String())
	}
	return texts
}

// addUnusableCAWarnings adds a warning for each unusable CA certificate in certs. It adds no warning twice, although
// several ports may share a trust store.
func addUnusableCAWarnings(warnings config.Problems, certs *certificates.Manager) config.Problems {
	for _, what := range certs.UnusableAuthorities() {
		if !slices.ContainsFunc(warnings, func(w config.Problem) bool { return w.What == what }) {
			warnings = append(warnings, config.Problem{What: what, Fix: "replace it, or remove it if no client needs it"})
		}
	}
	return warnings
}
