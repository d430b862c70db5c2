package kerberos

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-krb5/krb5/asn1tools"
	"github.com/go-krb5/krb5/client"
	"github.com/go-krb5/krb5/config"
	"github.com/go-krb5/krb5/crypto"
	"github.com/go-krb5/krb5/iana/asn1apptag"
	"github.com/go-krb5/krb5/iana/etypeID"
	"github.com/go-krb5/krb5/iana/keyusage"
	"github.com/go-krb5/krb5/iana/nametype"
	"github.com/go-krb5/krb5/keytab"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/spnego"
	"github.com/go-krb5/krb5/types"
	"github.com/go-krb5/x/encoding/asn1"
	"github.com/stretchr/testify/require"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// issue returns the first token of bob@R, with a ticket that change has modified, and that is encrypted with the last key.
func issue(t *testing.T, keys *keytab.Keytab, change func(*messages.EncTicketPart)) []byte {
	t.Helper()
	cl, now := client.NewWithPassword("bob", "R", "x", config.New()), time.Now().UTC()
	part := messages.EncTicketPart{Flags: types.NewKrbFlags(), CRealm: "R", CName: cl.Credentials.CName(), AuthTime: now,
		EndTime: now.Add(time.Hour), Key: types.EncryptionKey{KeyType: etypeID.AES128_CTS_HMAC_SHA1_96, KeyValue: make([]byte, 16)}}
	change(&part)
	plain, err := asn1.Marshal(part, asn1.WithMarshalSlicePreserveTypes(true), asn1.WithMarshalSliceAllowStrings(true))
	require.NoError(t, err)
	own := keys.Entries[len(keys.Entries)-1]
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plain, asn1apptag.EncTicketPart), own.Key, keyusage.KDC_REP_TICKET, 1)
	require.NoError(t, err)
	token, err := spnego.NewKRB5TokenAPREQ(cl, messages.Ticket{TktVNO: 5, Realm: own.Principal.Realm, EncPart: sealed,
		SName: types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, server)}, part.Key, nil, nil)
	require.NoError(t, err)
	b, err := token.Marshal()
	require.NoError(t, err)
	return b
}

// TestKeyVersions: as in Java, the newest key counts if none has the ticket's version.
func TestKeyVersions(t *testing.T) {
	for password, accepted := range map[string]bool{"secret": true, "another": false} {
		m, keys := newRealm(t, Options{})
		m.keys.Store(keytab.New())
		for version, password := range map[uint8]string{2: "old", 3: password} {
			require.NoError(t, m.keys.Load().AddEntry(server, "R", password, time.Now(), version, etypeID.AES256_CTS_HMAC_SHA1_96))
		}
		var token spnego.KRB5Token
		require.NoError(t, token.Unmarshal(issue(t, keys, func(*messages.EncTicketPart) {})))
		if err := m.verify(&token.APReq, netip.Addr{}); (err == nil) != accepted {
			t.Errorf("the newest key is from %q: got %v", password, err)
		}
	}
}

// TestDamagedKeytab cuts a keytab at every length, and changes every byte.
func TestDamagedKeytab(t *testing.T) {
	m, _ := newRealm(t, Options{})
	whole, err := os.ReadFile(m.opt.Keytab)
	require.NoError(t, err)
	for i := range whole {
		changed := bytes.Clone(whole)
		changed[i] ^= 0x81
		for _, b := range [][]byte{whole[:i], changed} {
			require.NoError(t, os.WriteFile(m.opt.Keytab, b, 0o600))
			_, err := New(m.opt)
			if err != nil && !strings.Contains(err.Error(), "is damaged") && !strings.Contains(err.Error(), "has no key of") {
				t.Errorf("byte %d: the message is not this package's own: %q", i, err)
			}
		}
	}
}

func TestPrincipalWithoutRealm(t *testing.T) {
	m, _ := newRealm(t, Options{})
	if m, err := New(Options{Keytab: m.opt.Keytab, Principal: server}); err != nil || m.realm != "R" {
		t.Errorf("got %+v, %v", m, err)
	}
}

func TestTickets(t *testing.T) {
	m, keys := newRealm(t, Options{})
	addresses := func(p *messages.EncTicketPart) {
		p.CAddr = types.HostAddressesFromNetIPs([]net.IP{net.ParseIP("192.0.2.1"), net.ParseIP("2001:db8::1")})
	}
	for _, test := range []struct {
		name, from string
		change     func(*messages.EncTicketPart)
		refusal    string
	}{
		{"its address", "192.0.2.1", addresses, ""},
		{"its address in IPv6's notation", "::ffff:192.0.2.1", addresses, ""},
		{"its other address", "2001:db8::1", addresses, ""},
		{"another address", "192.0.2.2", addresses, "other addresses than 192.0.2.2"},
		{"another realm than the client claims", "192.0.2.1", func(p *messages.EncTicketPart) { p.CRealm = "OTHER" }, `ticket has "OTHER"`},
		{"RC4", "192.0.2.1", func(p *messages.EncTicketPart) { p.Key.KeyType = etypeID.RC4_HMAC }, "RC4, which is not supported"},
	} {
		c := m.Begin()
		c.(sasl.AddressChecker).SetAddress(netip.MustParseAddr(test.from))
		_, err := c.Respond(issue(t, keys, test.change))
		if test.refusal == "" && err != nil || test.refusal != "" && (!errors.Is(err, sasl.ErrRefused) || !strings.Contains(err.Error(), test.refusal)) {
			t.Errorf("%s: got %v, want %q", test.name, err, test.refusal)
		}
	}
}

func TestReplayWithAnotherServerName(t *testing.T) {
	m, keys := newRealm(t, Options{})
	token := issue(t, keys, func(*messages.EncTicketPart) {})
	mustRespond(t, m.Begin(), token)
	_, err := m.Begin().Respond(bytes.Replace(token, []byte("localhost"), []byte("otherhost"), 1))
	if err == nil || !strings.Contains(err.Error(), "used before") {
		t.Errorf("got %v", err)
	}
}

// mechanismWith adds a key of the server to a keytab, and returns a mechanism for the realm R.
func mechanismWith(t *testing.T, keys *keytab.Keytab, realm string, kind int32) *Mechanism {
	t.Helper()
	file := t.TempDir() + "/keytab"
	err := keys.AddEntry(server, realm, "other secret", time.Now(), 1, kind)
	b, failed := keys.Marshal()
	require.NoError(t, errors.Join(err, failed, os.WriteFile(file, b, 0o600)))
	m, err := New(Options{Keytab: file, Principal: server + "@R"})
	require.NoError(t, err)
	return m
}

// TestKeyOfAnotherRealm: a keytab can be shared. The KDC of another realm must not authenticate clients of this one.
func TestKeyOfAnotherRealm(t *testing.T) {
	_, keys := newRealm(t, Options{})
	m := mechanismWith(t, keys, "OTHER", etypeID.AES256_CTS_HMAC_SHA1_96)
	if _, err := m.Begin().Respond(issue(t, keys, func(*messages.EncTicketPart) {})); !errors.Is(err, sasl.ErrRefused) {
		t.Errorf("got %v", err)
	}
}

func TestCheckKeys(t *testing.T) {
	keys := keytab.New()
	if err := mechanismWith(t, keys, "R", etypeID.RC4_HMAC).CheckKeys(); err == nil || !strings.Contains(err.Error(), "RC4") {
		t.Errorf("with only RC4: %v", err)
	}
	if err := mechanismWith(t, keys, "R", etypeID.AES128_CTS_HMAC_SHA1_96).CheckKeys(); err != nil {
		t.Errorf("with AES, too: %v", err)
	}
}

func TestChangedKeytab(t *testing.T) {
	m, _ := newRealm(t, Options{})
	next := keytab.New()
	require.NoError(t, next.AddEntry(server, "R", "next secret", time.Now(), 2, etypeID.AES256_CTS_HMAC_SHA1_96))
	whole, err := next.Marshal()
	require.NoError(t, err)
	for _, step := range []struct {
		name              string
		file              []byte
		changed, accepted bool
	}{{"half written", whole[:20], false, false}, {"complete", whole, true, true}, {"unchanged", whole, false, true}, {"emptied", nil, false, true}} {
		require.NoError(t, os.WriteFile(m.opt.Keytab, step.file, 0o600))
		changed, _ := m.Reload()
		_, err := m.Begin().Respond(issue(t, next, func(*messages.EncTicketPart) {}))
		if changed != step.changed || (err == nil) != step.accepted {
			t.Errorf("%s: changed %t, and the login got %v", step.name, changed, err)
		}
	}
}
