package config

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
)

// The test has its own idea of what is secret, so that a new setting cannot be shown by an oversight in isSecret.
func TestDescribeShowsNoSecret(t *testing.T) {
	mayBeSecret := regexp.MustCompile(`(passwords?|join_token|secret|digest|\.users)$`)
	c := Defaults()
	for _, s := range c.settings() {
		switch field := s.field.(type) {
		case *string:
			*field = "VALUE"
		case *map[string]string:
			*field = map[string]string{"bob": "VALUE"}
		}
	}
	hidden := 0
	for _, s := range Describe(c) {
		require.Equal(t, mayBeSecret.MatchString(s.Key), s.Hidden != "", s.Key)
		if s.Hidden != "" {
			require.NotContains(t, s.Value, "VALUE", s.Key)
			hidden++
		}
	}
	require.Greater(t, hidden, 10)
}

func TestDescribeShortensButStillCompares(t *testing.T) {
	with := func(last string, operators ...string) []inforce.Setting {
		c := Defaults()
		c.Operators = operators
		c.SASL.Users = map[string]string{}
		for i := range 10_000 {
			c.SASL.Users[fmt.Sprint("user", i)] = "password"
			c.Proxies = append(c.Proxies, fmt.Sprint("host", i))
		}
		c.Proxies = append(c.Proxies, last)
		return inforce.Seal(Describe(c), "nonce")
	}
	var differing []string
	for _, row := range inforce.Compare(map[uint32][]inforce.Setting{1: with("x", "a", "b"), 2: with("y", "b", "a")}) {
		require.Less(t, len(row.Values[0].Text), 2*shownRunesMax)
		if row.Differs {
			differing = append(differing, row.Key)
		}
	}
	require.Equal(t, "proxies", strings.Join(differing, " "))
}

func TestEveryPublicSettingExists(t *testing.T) {
	require.Len(t, inforce.Public(Describe(Defaults())), 21)
}

func TestOneSuperUserIsDescribedAsAString(t *testing.T) {
	for want, subjects := range map[string]Subjects{`""`: nil, `"CN=al,O=x"`: {"CN=al,O=x"}, `["CN=al", "CN=bob"]`: {"CN=bob", "CN=al"}} {
		require.Equal(t, want, describe("x509.super_user", subjects).Value)
	}
}
