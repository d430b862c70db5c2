package kerberos

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/go-krb5/krb5/iana/errorcode"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/types"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// skewMax is how much the clocks of client and server may differ.
const skewMax = 5 * time.Minute

// verify decrypts a ticket and its authenticator, and checks them as in RFC 4120, section 3.2.3.
func (m *Mechanism) verify(req *messages.APReq, client netip.Addr) error {
	var from types.HostAddress
	if client.IsValid() {
		from = types.HostAddressFromNetIP(client.Unmap().AsSlice())
	}
	ok, err := req.Verify(m.keysFor(&req.Ticket.EncPart), skewMax, from, &m.name)
	ticket := &req.Ticket.DecryptedEncPart
	if failed, is := errors.AsType[messages.KRBError](err); is && failed.ErrorCode == errorcode.KRB_AP_ERR_BADADDR {
		return fmt.Errorf("%w: the ticket of %q is for other addresses than %v; behind NAT or a proxy, set noaddresses = true "+
			"in the client's krb5.conf", sasl.ErrRefused, ticket.CName.PrincipalNameString(), client)
	}
	if err != nil || !ok {
		return refusal("the ticket is invalid", err)
	}
	// The client writes the authenticator itself, and the library compares only the name in it with the ticket. So
	// compare the realm here.
	if claimed := req.Authenticator.CRealm; claimed != ticket.CRealm {
		return fmt.Errorf("%w: the client claims the realm %q, but its ticket has %q", sasl.ErrRefused, claimed, ticket.CRealm)
	}
	made := req.Authenticator.CTime.Add(time.Duration(req.Authenticator.Cusec) * time.Microsecond)
	if !usedAuthenticators.add(req.EncryptedAuthenticator.Cipher, made.Add(skewMax), time.Now) {
		return refusal("the token was used before", nil)
	}
	return nil
}
