package kerberos

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
)

func always(mode realms.Mode) func() realms.Mode {
	return func() realms.Mode { return mode }
}

func TestMappedNames(t *testing.T) {
	rules, err := authtolocal.Parse(`RULE:[2:$1](nn)s/.*/hdfs/ DEFAULT`)
	require.NoError(t, err)
	short := Options{Rules: rules, RemoveHost: true, RemoveRealm: true, Mode: always(realms.Both)}
	unconfirmed := short
	unconfirmed.Mode = always(realms.Unmapped)
	for _, test := range []struct {
		o                      Options
		principal, name, alias string
	}{
		{short, "bob@R", "bob", ""},
		{short, "bob/host@S", "bob/host@S", ""},
		{short, "nn/host@R", "hdfs", "nn"},
		{short, "nn/host@S", "hdfs", ""},
		{Options{Rules: rules}, "nn/host@R", "hdfs/host@R", ""},
		{unconfirmed, "bob@R", "bob", ""},
		{unconfirmed, "nn/host@R", "nn", "hdfs"},
	} {
		m, keys := newRealm(t, test.o)
		client, realm, _ := strings.Cut(test.principal, "@")
		logIn := func(actAs string) (sasl.Conversation, error) {
			token, key := newTicket(t, keys, client, realm, -time.Minute, time.Hour)
			c := m.Begin()
			mustRespond(t, c, token)
			_, err := c.Respond(layerChoice(t, key, "\x01\x00\x00\x00"+actAs))
			return c, err
		}
		c, err := logIn("")
		require.NoError(t, err)
		name, _ := c.Name()
		require.Equal(t, test.name, name, test.principal)
		alias, _ := c.(sasl.Aliased).Alias()
		require.Equal(t, test.alias, alias, test.principal)
		_, err = logIn("alice")
		require.ErrorIs(t, err, sasl.ErrRefused, test.principal)
	}
}

func TestUnconfirmedRulesAdmitTheSameClientsAsNone(t *testing.T) {
	rules, err := authtolocal.Parse(`RULE:[1:$1](bob)s/.*// DEFAULT`)
	require.NoError(t, err)
	m, _ := newRealm(t, Options{Rules: rules, Mode: always(realms.Unmapped)})
	n, err := m.namesOf([]string{"bob"}, "R")
	require.NoError(t, err, "the rule gives an empty name")
	require.Equal(t, names{principal: "bob@R", identity: "bob@R"}, n)
	_, err = m.namesOf([]string{"alice"}, "S")
	require.ErrorIs(t, err, sasl.ErrRefused)
}

func TestOtherSpellingInTheKeytabIsShown(t *testing.T) {
	m, _ := newRealm(t, Options{})
	_, err := New(Options{Keytab: m.opt.Keytab, Principal: strings.ToUpper(m.opt.Principal)})
	require.ErrorContains(t, err, "but one of "+m.opt.Principal)
}
