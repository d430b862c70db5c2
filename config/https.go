package config

import (
	"net"
	"strings"
)

// HTTPS has the TLS settings of an HTTP address.
type HTTPS struct {
	Certificates
	// Address is an address that accepts TLS. If it equals the plain HTTP address, that port accepts both.
	Address string `toml:"address"`
}

// Effective returns the certificates to use. If h has no certificate of its own, it uses the one for clients.
func (h *HTTPS) Effective(clients *Certificates) *Certificates {
	if h.Certificate != "" {
		return &h.Certificates
	}
	effective := *clients
	effective.Clients = h.Clients
	return &effective
}

func (c *Config) validateHTTPS(p *Problems) {
	for _, t := range []struct {
		name string
		*HTTPS
	}{{"http_tls.", &c.HTTPTLS}, {"admin_tls.", &c.AdminTLS}} {
		table, h := t.name, t.HTTPS
		if h.Address == "" {
			continue
		}
		c.validateCertificates(table, h.Effective(c.TLS.Accepting()), p)
	}
}

const prometheusClass = "write metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"

// portWithoutProvider handles a metrics port that ZooKeeper ignores because the Prometheus provider is not set. It returns
// the port, or "" if it cannot be used. Either way it only warns, so that the server still starts.
func (z *zooCfg) portWithoutProvider(key string, usable bool) string {
	switch v := z.values[key]; {
	case v.value == "":
	case usable && isPortNumber(v.value, 0):
		z.warn(v.property, "this server obeys it, but ZooKeeper only with the Prometheus provider", prometheusClass)
		return v.value
	default:
		z.warn(v.property, "no effect without the Prometheus provider", prometheusClass)
	}
	return ""
}

// finishMetrics handles the keys of ZooKeeper's Prometheus provider.
func (z *zooCfg) finishMetrics() {
	const ssl = "metricsProvider.ssl."
	httpTLS := &z.config.HTTPTLS
	port, https, host := z.text("metricsProvider.httpPort"), z.text("metricsProvider.httpsPort"),
		strings.Trim(z.text("metricsProvider.httpHost"), "[]")
	class := z.values["metricsProvider.className"]
	prometheus := strings.HasSuffix(class.value, "PrometheusMetricsProvider")
	if !prometheus && class.value != "" && !strings.HasSuffix(class.value, "DefaultMetricsProvider") &&
		!strings.HasSuffix(class.value, "NullMetricsProvider") {
		z.warn(class.property, "unsupported class: it gets no metrics", prometheusClass)
	}
	if !prometheus {
		hasCertificate := z.text(ssl+"keyStore.location") != "" || z.config.TLS.Certificate != ""
		port, https = z.portWithoutProvider("metricsProvider.httpPort", true), z.portWithoutProvider("metricsProvider.httpsPort", hasCertificate)
		if port == "" && https == "" {
			return
		}
	}
	for _, key := range []string{"metricsProvider.httpPort", "metricsProvider.httpsPort"} {
		if v := z.values[key]; prometheus && v.value != "" && !isPortNumber(v.value, 0) {
			z.problem(v.property, "not a port", "write a number from 1 to 65535")
			return
		}
	}
	if port == "" && https == "" {
		port = "7000"
	}
	need, clientAuth := z.values[ssl+"need.client.auth"].parsed, z.values[ssl+"clientAuth"].parsed
	switch {
	case need == true, need == nil && prometheus, clientAuth == "need": // ZooKeeper's default is true
		httpTLS.Clients = "need"
	case z.values[ssl+"want.client.auth"].parsed == true, clientAuth == "want":
		httpTLS.Clients = "want"
	default:
		httpTLS.Clients = "none"
	}
	httpTLS.PasswordFile, httpTLS.TrustedPasswordFile = z.text(ssl+"keyStore.passwordPath"), z.text(ssl+"trustStore.passwordPath")
	httpTLS.Certificate, httpTLS.Password = z.text(ssl+"keyStore.location"), z.text(ssl+"keyStore.password")
	httpTLS.Trusted, httpTLS.TrustedPassword = z.text(ssl+"trustStore.location"), z.text(ssl+"trustStore.password")
	z.protocols(&httpTLS.Certificates, ssl, https != "")
	locate(z.file, httpTLS.paths())
	if port != "" {
		z.config.HTTPAddress = net.JoinHostPort(host, port)
	}
	if https != "" {
		httpTLS.Address = net.JoinHostPort(host, https)
	}
}
