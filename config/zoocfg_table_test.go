package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// surroundings are files in which keys can take effect. Many keys need others beside them.
var surroundings = []string{
	"",
	"server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n",
	"server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\ngroup.1=1:2:3\n",
	"admin.enableServer=true\nssl.quorum.keyStore.location=k\n",
	"admin.enableServer=true\nadmin.forceHttps=true\n",
	"metricsProvider.httpPort=7000\n",
	"secureClientPort=2281\nssl.keyStore.location=k\n",
	"authProvider.9=" + authPackage + "EnsembleAuthenticationProvider\nenforce.auth.schemes=digest\n" + jaasKey + "=jaas.conf\n",
	"enforce.auth.enabled=true\n",
	jaasKey + "=kerberos.conf\n",
	jaasKey + "=jaas.conf\n" + answersLoginKey + "=true\n",
}

// exampleLines are for keys that the values of their rules do not suit.
var exampleLines = []string{
	"server.4=d:1:2",
	"group.1=1:2:3",
	"timing.ping=33ms",
	x509SuperKey + "=CN=alice",
	x509SuperKey + ".1=CN=bob",
	"authProvider.1=" + authPackage + "X509AuthenticationProvider",
	"metricsProvider.className=PrometheusMetricsProvider",
	"metricsProvider.ssl.keyStore.location=k",
	"metricsProvider.ssl.trustStore.location=k",
}

// setsSomething reports whether some line with the key changes the settings or the node table.
func setsSomething(key zooKey) bool {
	name := key.name
	if strings.HasSuffix(name, ".") {
		name += "1"
	}
	lines := slices.DeleteFunc(slices.Clone(exampleLines), func(line string) bool { return !strings.HasPrefix(line, key.name) })
	values := []string{"7", "TLSv1.3", "TLS_AES_128_GCM_SHA256"}
	if key.rule.values != nil {
		values = key.rule.values[:2]
	}
	for _, value := range values {
		lines = append(lines, name+"="+value)
	}
	files := map[string]string{"/data/myid": "1", "jaas.conf": jaasFile + serverSections, "kerberos.conf": krbFile}
	read := func(text string) []any {
		z := newZooCfg("zoo.cfg")
		// The file need not be complete, so its problems do not matter.
		z.parse([]byte("dataDir=/data\nclientPort=2181\n"+text), readerOf(files), nil)
		return []any{z.config, z.table.Rows}
	}
	for _, others := range surroundings {
		without := read(others)
		for _, line := range lines {
			if !reflect.DeepEqual(without, read(others+line)) {
				return true
			}
		}
	}
	return false
}

// TestEveryHandledKeySetsSomething: handledBy only describes an effect, so a row could be on the page and do nothing.
func TestEveryHandledKeySetsSomething(t *testing.T) {
	for _, key := range zooTable {
		if key.effect.handledBy == "" {
			continue
		}
		onlyWarns := strings.HasPrefix(key.effect.handledBy, "only a warning")
		assert.Equal(t, !onlyWarns, setsSomething(key),
			"whether %s sets something: use sets in its row, or implement it, or add what it needs to surroundings or exampleLines", key.name)
	}
}
