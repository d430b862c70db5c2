package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKerberosNamesInZooCfg(t *testing.T) {
	const rule = "RULE:[1:$1]"
	files := readerOf(map[string]string{"jaas.conf": krbFile, "/etc/krb5.conf": "[libdefaults]\n default_realm = S\n"})
	for _, test := range []struct {
		lines, rules string
		keep         bool
		warning      string
	}{
		{"", "DEFAULT", false, "every realm that the KDC trusts"},
		{"security.auth_to_local=DEFAULT", "DEFAULT", false, ""},
		{"security.auth_to_local=", "", false, ""},
		{"security.auth_to_local=" + rule, rule, false, "unmapped name"},
		{"security.auth_to_local=" + rule + "\nkerberos.keepUnmappedNames=true", rule, true, ""},
		{"security.auth_to_local=x", "x", false, "all rules are ignored"},
		{"zookeeper.security.auth_to_local=" + rule, "DEFAULT", false, "ignored, as in ZooKeeper"},
		{"zookeeper.security.auth_to_local=\nsecurity.auth_to_local=" + rule, "", false, "obeys it"},
		{"zookeeper.security.auth_to_local=DEFAULT\nsecurity.auth_to_local=", "", false, "precedence"},
		{"zookeeper.kerberos.removeRealmFromPrincipal=true\nsecurity.auth_to_local=" + rule, "", false, "all rules are ignored"},
		{"kerberos.removeHostFromPrincipal=True\nsecurity.auth_to_local=" + rule, "", false, "all rules are ignored"},
		{"kerberos.removeRealmFromPrincipal=true", "DEFAULT", false, "the default realm S"},
	} {
		c, _, warnings, err := parseZooCfg("z", []byte("dataDir=/data\nclientPort=2181\n"+jaasKey+"=jaas.conf\n"+test.lines), files)
		require.NoError(t, err)
		require.Equal(t, test.rules, c.SASL.AuthToLocal, test.lines)
		require.Equal(t, test.keep, c.SASL.KeepUnmappedNames, test.lines)
		if test.warning == "" {
			require.Empty(t, warnings, test.lines)
		} else {
			require.ErrorContains(t, Problems(warnings), test.warning)
		}
	}
}

func TestUnreadableRulesDoNotRestoreUnmappedNames(t *testing.T) {
	_, _, err := parseZooCfgWith(jaasKey + "=etc/krb.conf\nsecurity.auth_to_local=x\nkerberos.keepUnmappedNames=false\n")
	require.ErrorContains(t, err, "cannot read a rule")
}
