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
		{"", "DEFAULT", true, "every realm that the KDC trusts"},
		{"security.auth_to_local=DEFAULT", "DEFAULT", true, ""},
		{"security.auth_to_local=", "", true, ""},
		{"security.auth_to_local=" + rule, rule, true, "unmapped name"},
		{"security.auth_to_local=" + rule + "\nkerberos.keepUnmappedNames=false", rule, false, ""},
		{"security.auth_to_local=x", "x", true, "all rules are ignored"},
		{"zookeeper.security.auth_to_local=" + rule, "DEFAULT", true, "ignored, as in ZooKeeper"},
		{"zookeeper.security.auth_to_local=\nsecurity.auth_to_local=" + rule, "", true, "obeys it"},
		{"zookeeper.security.auth_to_local=DEFAULT\nsecurity.auth_to_local=", "", true, "precedence"},
		{"zookeeper.kerberos.removeRealmFromPrincipal=true\nsecurity.auth_to_local=" + rule, "", true, "all rules are ignored"},
		{"kerberos.removeHostFromPrincipal=True\nsecurity.auth_to_local=" + rule, "", true, "all rules are ignored"},
		{"kerberos.removeRealmFromPrincipal=true", "DEFAULT", true, "the default realm S"},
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

func TestUpgradedServerWaitsForConfirmedRules(t *testing.T) {
	const rule = "security.auth_to_local=RULE:[1:$1]\n"
	for _, test := range []struct {
		lines   string
		earlier bool
		warning string
	}{
		{"", true, "refuses other realms"},
		{rule, true, "refuses other realms"},
		{"security.auth_to_local=", true, ""},
		{"kerberos.keepUnmappedNames=true", false, ""},
		{rule + "kerberos.keepUnmappedNames=false", false, ""},
	} {
		z := newZooCfg("z")
		z.earlierLogins = true
		text := "dataDir=/data\nclientPort=2181\n" + jaasKey + "=jaas.conf\n" + test.lines
		c, _, warnings, err := z.parse([]byte(text), readerOf(map[string]string{"jaas.conf": krbFile}), nil)
		require.NoError(t, err)
		require.Equal(t, test.earlier, c.SASL.EarlierLogins, test.lines)
		if test.warning == "" {
			require.Empty(t, warnings, test.lines)
		} else {
			require.ErrorContains(t, Problems(warnings), test.warning)
		}
	}
}
