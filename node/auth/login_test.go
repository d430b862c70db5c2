package auth

import (
	"net/netip"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// echo is a mechanism that answers with the client's address.
type echo struct{ client netip.Addr }

func (*echo) Takes([]byte) bool                { return true }
func (*echo) Begin() sasl.Conversation         { return &echo{} }
func (*echo) Name() (string, bool)             { return "", false }
func (e *echo) SetAddress(client netip.Addr)   { e.client = client }
func (e *echo) Respond([]byte) ([]byte, error) { return e.client.MarshalText() }

func TestMechanismsGetTheClientsAddress(t *testing.T) {
	p := providers(t, Options{SASL: true, Mechanisms: []sasl.Mechanism{&echo{}}})
	if token, _, err := p.RespondSASLFrom(new(Login), nil, &Connection{Address: "192.0.2.1"}); string(token) != "192.0.2.1" || err != nil {
		t.Errorf("got %q, %v", token, err)
	}
}
