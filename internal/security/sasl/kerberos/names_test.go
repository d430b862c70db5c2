package kerberos

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/authtolocal"
)

func TestMappedNames(t *testing.T) {
	rules, err := authtolocal.Parse(`RULE:[2:$1](nn)s/.*/hdfs/ DEFAULT`)
	require.NoError(t, err)
	short := Options{Rules: rules, RemoveHost: true, RemoveRealm: true, KeepUnmapped: true}
	for _, test := range []struct {
		o                      Options
		principal, name, alias string
	}{
		{short, "bob@R", "bob", ""},
		{short, "bob/host@S", "bob/host@S", ""},
		{short, "nn/host@R", "hdfs", "nn"},
		{short, "nn/host@S", "hdfs", ""},
		{Options{Rules: rules}, "nn/host@R", "hdfs/host@R", ""},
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
		alias := c.(sasl.Aliased).Alias()
		require.Equal(t, test.alias, alias, test.principal)
		_, err = logIn("alice")
		require.ErrorIs(t, err, sasl.ErrRefused, test.principal)
	}
}

func TestOtherSpellingInTheKeytabIsShown(t *testing.T) {
	m, _ := newRealm(t, Options{})
	_, err := New(Options{Keytab: m.opt.Keytab, Principal: strings.ToUpper(m.opt.Principal)})
	require.ErrorContains(t, err, "but one of "+m.opt.Principal)
}
