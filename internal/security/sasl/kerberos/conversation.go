package kerberos

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/go-krb5/krb5/asn1tools"
	"github.com/go-krb5/krb5/crypto"
	"github.com/go-krb5/krb5/gssapi"
	"github.com/go-krb5/krb5/iana/asn1apptag"
	"github.com/go-krb5/krb5/iana/keyusage"
	"github.com/go-krb5/krb5/iana/msgtype"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/spnego"
	"github.com/go-krb5/krb5/types"
	"github.com/go-krb5/x/encoding/asn1"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// tokenBytesMax limits the size of a client's token. Tickets that list a user's groups are
// large.
const tokenBytesMax = 64 << 10

type phase uint8

const (
	awaitingTicket     phase = iota
	awaitingEmptyToken       // the server has proved its identity; the client's empty token is next
	awaitingLayerChoice
	complete
	refused
)

// conversation is one login.
type conversation struct {
	mechanism *Mechanism
	client    netip.Addr
	phase     phase
	names     names
	key       types.EncryptionKey
	sequence  int64
}

// SetAddress implements sasl.AddressChecker.
func (c *conversation) SetAddress(client netip.Addr) { c.client = client }

func (c *conversation) Name() (string, bool) {
	if c.phase != complete {
		return "", false
	}
	return c.names.identity, true
}

// Alias implements sasl.Aliased.
func (c *conversation) Alias() string { return c.names.alias }

func (c *conversation) Respond(token []byte) (answer []byte, err error) {
	current := c.phase
	c.phase = refused
	// The library decodes untrusted input. If it panics, only this login fails.
	defer func() {
		if r := recover(); r != nil {
			c.phase, answer, err = refused, nil, fmt.Errorf("%w: malformed token: %v", sasl.ErrRefused, r)
		}
	}()
	if len(token) > tokenBytesMax {
		return nil, fmt.Errorf("%w: the token has %d bytes, the limit is %d", sasl.ErrRefused, len(token), tokenBytesMax)
	}
	switch current {
	case awaitingTicket:
		return c.accept(token)
	case awaitingEmptyToken:
		return c.offerLayer()
	case awaitingLayerChoice:
		if err := c.checkChosenLayer(token); err != nil {
			return nil, err
		}
		c.phase = complete
		return nil, nil
	case complete, refused:
	}
	return nil, fmt.Errorf("%w: the client sent a token after the end of the login", sasl.ErrRefused)
}

// accept verifies the client's ticket.
func (c *conversation) accept(token []byte) ([]byte, error) {
	var krbToken spnego.KRB5Token
	if err := krbToken.Unmarshal(token); err != nil || !krbToken.IsAPReq() {
		return nil, refusal("the token is not a Kerberos ticket", err)
	}
	req := &krbToken.APReq
	err := c.mechanism.verify(req, c.client)
	if err != nil {
		return nil, err
	}
	authenticator, ticket := &req.Authenticator, &req.Ticket.DecryptedEncPart
	if c.names, err = c.mechanism.namesOf(ticket.CName.NameString, ticket.CRealm); err != nil {
		return nil, err
	}
	c.sequence, c.key = authenticator.SeqNumber, ticket.Key
	ticketKey := c.key
	if len(authenticator.SubKey.KeyValue) > 0 {
		c.key = authenticator.SubKey
	}
	if err := checkKeyType(c.key.KeyType); err != nil {
		return nil, fmt.Errorf("%w: the session key of %q has %w", sasl.ErrRefused, c.names.principal, err)
	}
	if !wantsMutualAuth(authenticator) {
		return c.offerLayer()
	}
	c.phase = awaitingEmptyToken
	return newAPRep(authenticator, ticketKey)
}

// wantsMutualAuth reports whether the client wants the server to prove its identity: a flag in
// the checksum of RFC 4121, section 4.1.1.
func wantsMutualAuth(a *types.Authenticator) bool {
	const checksumOfGSS, flagsAt, mutual = 0x8003, 20, 2
	sum := a.Cksum.Checksum
	return a.Cksum.CksumType == checksumOfGSS && len(sum) >= flagsAt+4 &&
		binary.LittleEndian.Uint32(sum[flagsAt:])&mutual != 0
}

// newAPRep returns an AP_REP, which only the holder of the server's key can compute.
func newAPRep(a *types.Authenticator, key types.EncryptionKey) ([]byte, error) {
	part, err := asn1.Marshal(messages.EncAPRepPart{CTime: a.CTime.UTC().Truncate(time.Second),
		Cusec: a.Cusec, SequenceNumber: a.SeqNumber})
	if err != nil {
		return nil, fmt.Errorf("cannot compute the server's proof: %w", err)
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(part, asn1apptag.EncAPRepPart), key,
		keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, fmt.Errorf("cannot compute the server's proof: %w", err)
	}
	rep, err := asn1.Marshal(messages.APRep{PVNO: 5, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, fmt.Errorf("cannot compute the server's proof: %w", err)
	}
	mechanism, err := asn1.Marshal(gssapi.OIDKRB5.OID())
	if err != nil {
		return nil, fmt.Errorf("cannot compute the server's proof: %w", err)
	}
	const apRep = 0x0200
	inner := append(binary.BigEndian.AppendUint16(mechanism, apRep), asn1tools.AddASNAppTag(rep, asn1apptag.APREP)...)
	return asn1tools.AddASNAppTag(inner, 0), nil
}

// noLayer is the only security layer of RFC 4752 that the server offers: messages after the
// login are neither signed nor encrypted.
const noLayer = 1

// fromAcceptor is the flag that marks the server's tokens.
const fromAcceptor = 1

func (c *conversation) offerLayer() ([]byte, error) {
	etype, err := crypto.GetEtype(c.key.KeyType)
	if err != nil {
		return nil, refusal("the ticket's key is unusable", err)
	}
	w := gssapi.WrapToken{Flags: fromAcceptor, EC: uint16(etype.GetHMACBitLength() / 8), SndSeqNum: uint64(c.sequence),
		Payload: []byte{noLayer, 0, 0, 0}}
	if err := w.SetCheckSum(c.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, refusal("the ticket's key is unusable", err)
	}
	c.phase = awaitingLayerChoice
	return w.Marshal()
}

// checkChosenLayer checks the security layer that the client chose, and the user that it wants to act as.
func (c *conversation) checkChosenLayer(token []byte) error {
	var w gssapi.WrapToken
	if err := w.Unmarshal(token, false); err != nil {
		return refusal("malformed choice of a security layer", err)
	}
	const sealed = 2
	if w.Flags&sealed != 0 || w.RRC != 0 {
		return fmt.Errorf("%w: the choice of a security layer is encrypted or rotated", sasl.ErrRefused)
	}
	if ok, err := w.Verify(c.key, keyusage.GSSAPI_INITIATOR_SEAL); err != nil || !ok {
		return refusal("the choice of a security layer is not signed with the client's key", err)
	}
	if len(w.Payload) < 4 || w.Payload[0] != noLayer {
		return fmt.Errorf("%w: the client chose to sign or encrypt, which was not offered", sasl.ErrRefused)
	}
	// Users may not act for other users.
	actAs := string(w.Payload[4:])
	isOwnName := actAs == c.names.identity || actAs == c.names.principal || actAs == c.names.alias
	if actAs != "" && !isOwnName {
		return fmt.Errorf("%w: %q asks to act as %q", sasl.ErrRefused, c.names.principal, actAs)
	}
	return nil
}

// refusal returns an ErrRefused with a reason and the library's error, if there is one.
func refusal(what string, err error) error {
	if err == nil {
		return fmt.Errorf("%w: %s", sasl.ErrRefused, what)
	}
	return fmt.Errorf("%w: %s: %w", sasl.ErrRefused, what, err)
}
