package access

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImpossibleIdentitiesAreDoubted(t *testing.T) {
	doubts := func(identity string, kerberos bool) []Doubt {
		logins := Logins{IsUser: func(name string) bool { return name == "kafka" }, Kerberos: kerberos}
		return New([]Rule{{Path: "/a", Read: members(t, identity)}}).Doubts(logins)
	}
	for _, identity := range []string{"sasl:kafka", "ip:10.0.0.1", "x509:CN=monitor,O=example", `x509:CN=a b,O=Example\, Inc.`,
		"x509:CN=a+UID=b", "x509:1.2.840.113549.1.9.1=#1603614062,CN=é"} {
		require.Empty(t, doubts(identity, false), identity)
	}
	for _, identity := range []string{"sasl:kafka:secret", "sasl:kafka,sasl:search", "x509:O = example, CN = monitor",
		"x509:/O=example/CN=monitor", "x509:CN=monitor, O=example", "x509:cn=monitor", "x509:emailAddress=a@b,CN=a"} {
		found := doubts(identity, true)
		require.Len(t, found, 1, identity)
		require.NotContains(t, found[0].What, "secret")
	}
	require.Len(t, doubts("sasl:kafak", false), 1)
	require.Empty(t, doubts("sasl:kafak", true))
	require.Len(t, New([]Rule{{Path: "/a,/b"}}).Doubts(Logins{}), 1)
}
