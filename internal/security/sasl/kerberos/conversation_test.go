package kerberos

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-krb5/krb5/client"
	"github.com/go-krb5/krb5/config"
	"github.com/go-krb5/krb5/gssapi"
	"github.com/go-krb5/krb5/iana/etypeID"
	"github.com/go-krb5/krb5/iana/keyusage"
	"github.com/go-krb5/krb5/iana/nametype"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/spnego"
	"github.com/go-krb5/krb5/types"
	"github.com/stretchr/testify/require"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

const server = "zookeeper/localhost"

// newRealm returns a mechanism, and the keys with which a KDC would issue tickets.
func newRealm(t testing.TB, o Options) (*Mechanism, *keytab.Keytab) {
	t.Helper()
	keys := keytab.New()
	require.NoError(t, keys.AddEntry(server, "R", "secret", time.Now(), 1, etypeID.AES256_CTS_HMAC_SHA1_96))
	b, err := keys.Marshal()
	require.NoError(t, err)
	o.Keytab, o.Principal = filepath.Join(t.TempDir(), "keytab"), server+"@R"
	require.NoError(t, os.WriteFile(o.Keytab, b, 0o600))
	m, err := New(o)
	require.NoError(t, err)
	return m, keys
}

// newTicket returns a client's first token, and the key for the later ones.
func newTicket(t testing.TB, keys *keytab.Keytab, name, realm string, from, to time.Duration, flags ...int) ([]byte,
	types.EncryptionKey) {
	t.Helper()
	conf := config.New()
	cl := client.NewWithPassword(name, realm, "x", conf)
	at := func(d time.Duration) time.Time { return time.Now().UTC().Add(d) }
	tkt, session, err := messages.NewTicket(cl.Credentials.CName(), realm,
		types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, server), "R", types.NewKrbFlags(), keys,
		etypeID.AES256_CTS_HMAC_SHA1_96, 1, at(from), at(from), at(to), at(to))
	require.NoError(t, err)
	token, err := spnego.NewKRB5TokenAPREQ(cl, tkt, session, flags, nil)
	require.NoError(t, err)
	b, err := token.Marshal()
	require.NoError(t, err)
	require.NoError(t, token.APReq.DecryptAuthenticator(session))
	if sub := token.APReq.Authenticator.SubKey; len(sub.KeyValue) > 0 {
		return b, sub
	}
	return b, session
}

// layerChoice returns a client's last token.
func layerChoice(t testing.TB, key types.EncryptionKey, payload string) []byte {
	t.Helper()
	w, err := gssapi.NewInitiatorWrapToken([]byte(payload), key)
	require.NoError(t, err)
	b, err := w.Marshal()
	require.NoError(t, err)
	return b
}

func mustRespond(t *testing.T, c sasl.Conversation, token []byte) []byte {
	t.Helper()
	b, err := c.Respond(token)
	require.NoError(t, err)
	return b
}

func TestNames(t *testing.T) {
	for _, test := range []struct {
		client string
		o      Options
		want   string
	}{
		{"bob", Options{}, "bob@R"},
		{"bob", Options{RemoveRealm: true}, "bob"},
		{"bob/host", Options{}, "bob/host@R"},
		{"bob/host", Options{RemoveHost: true}, "bob@R"},
		{"bob/host", Options{RemoveHost: true, RemoveRealm: true}, "bob"},
	} {
		m, keys := newRealm(t, test.o)
		for _, actAs := range []string{"", test.client + "@R", test.want} {
			token, key := newTicket(t, keys, test.client, "R", -time.Minute, time.Hour)
			c := m.Begin()
			offer := mustRespond(t, c, token)
			var w gssapi.WrapToken
			require.NoError(t, w.Unmarshal(offer, true))
			if ok, err := w.Verify(key, keyusage.GSSAPI_ACCEPTOR_SEAL); !ok || string(w.Payload) != "\x01\x00\x00\x00" {
				t.Errorf("got the offer %q, %v", w.Payload, err)
			}
			if _, ok := c.Name(); ok {
				t.Error("logged in before the last token")
			}
			mustRespond(t, c, layerChoice(t, key, "\x01\x00\x00\x00"+actAs))
			if name, ok := c.Name(); !ok || name != test.want {
				t.Errorf("%s as %q: got %q, %v, want %q", test.client, actAs, name, ok, test.want)
			}
			if _, err := c.Respond(nil); !errors.Is(err, sasl.ErrRefused) {
				t.Errorf("a token after the end: got %v", err)
			}
		}
	}
}

func TestMutualAuthenticationPrecedesTheLayerOffer(t *testing.T) {
	m, keys := newRealm(t, Options{})
	token, key := newTicket(t, keys, "bob", "R", -time.Minute, time.Hour, gssapi.ContextFlagMutual)
	c := m.Begin()
	var rep spnego.KRB5Token
	if err := rep.Unmarshal(mustRespond(t, c, token)); err != nil || !rep.IsAPRep() {
		t.Errorf("got no valid proof: %v", err)
	}
	mustRespond(t, c, nil)
	mustRespond(t, c, layerChoice(t, key, "\x01\x00\x00\x00"))
	if name, ok := c.Name(); !ok || name != "bob@R" {
		t.Errorf("got %q, %v", name, ok)
	}
}

func TestRefusals(t *testing.T) {
	m, keys := newRealm(t, Options{})
	_, others := newRealm(t, Options{})
	others.Entries[0].Key.KeyValue[0] ^= 1
	good, _ := newTicket(t, keys, "bob", "R", -time.Minute, time.Hour)
	mustRespond(t, m.Begin(), good)
	firstToken := func(keys *keytab.Keytab, name, realm string, from, to time.Duration) []byte {
		b, _ := newTicket(t, keys, name, realm, from, to)
		return b
	}
	for what, token := range map[string][]byte{
		"a ticket used twice":     good,
		"an expired ticket":       firstToken(keys, "bob", "R", -2*time.Hour, -time.Hour),
		"a ticket for tomorrow":   firstToken(keys, "bob", "R", 23*time.Hour, 24*time.Hour),
		"another key":             firstToken(others, "bob", "R", -time.Minute, time.Hour),
		"another realm":           firstToken(keys, "bob", "S", -time.Minute, time.Hour),
		"a name of three parts":   firstToken(keys, "a/b/c", "R", -time.Minute, time.Hour),
		"nothing":                 nil,
		"no ticket":               {gssTag, 3, 6, 1, 42},
		"more than is acceptable": make([]byte, tokenBytesMax+1),
	} {
		c := m.Begin()
		if answer, err := c.Respond(token); !errors.Is(err, sasl.ErrRefused) || answer != nil {
			t.Errorf("%s: got %x, %v", what, answer, err)
		}
		if _, err := c.Respond(firstToken(keys, "bob", "R", -time.Minute, time.Hour)); !errors.Is(err, sasl.ErrRefused) {
			t.Errorf("%s: a second attempt: %v", what, err)
		}
	}
	for what, payload := range map[string]string{"to sign": "\x02\x00\xff\xff", "nothing": "\x01",
		"to be another": "\x01\x00\x00\x00super"} {
		c := m.Begin()
		token, key := newTicket(t, keys, "bob", "R", -time.Minute, time.Hour)
		mustRespond(t, c, token)
		if answer, err := c.Respond(layerChoice(t, key, payload)); !errors.Is(err, sasl.ErrRefused) || answer != nil {
			t.Errorf("a client that chooses %s: got %x, %v", what, answer, err)
		}
		if name, ok := c.Name(); ok || name != "" {
			t.Errorf("a client that chooses %s was logged in as %q", what, name)
		}
	}
	c := m.Begin()
	token, key := newTicket(t, keys, "bob", "R", -time.Minute, time.Hour)
	mustRespond(t, c, token)
	key.KeyValue[0] ^= 1
	if _, err := c.Respond(layerChoice(t, key, "\x01\x00\x00\x00")); !errors.Is(err, sasl.ErrRefused) {
		t.Errorf("a choice signed with another key: got %v", err)
	}
}

func TestNewRejectsBadOptions(t *testing.T) {
	m, _ := newRealm(t, Options{})
	for want, o := range map[string]Options{
		"must look like":              {Keytab: m.opt.Keytab, Principal: "zookeeper/localhost@"},
		"has no key of zookeeper/x@R": {Keytab: m.opt.Keytab, Principal: "zookeeper/x@R"},
		"no such file or directory":   {Keytab: m.opt.Keytab + "x", Principal: server + "@R"},
	} {
		if _, err := New(o); !errors.Is(err, ErrKeytab) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", o, err, want)
		}
	}
}

func FuzzTokens(f *testing.F) {
	m, keys := newRealm(f, Options{})
	token, _ := newTicket(f, keys, "bob", "R", -time.Minute, time.Hour)
	f.Add(token)
	f.Add(token[:40])
	f.Fuzz(func(t *testing.T, token []byte) {
		c := m.Begin()
		var err error
		if n := allocation.Bytes(func() { _, err = c.Respond(token) }); n > uint64(1024*len(token)+1<<20) {
			t.Errorf("%d bytes allocated for an input of %d", n, len(token))
		}
		if _, ok := c.Name(); ok || err != nil && !errors.Is(err, sasl.ErrRefused) {
			t.Errorf("logged in %v, %v", ok, err)
		}
	})
}
