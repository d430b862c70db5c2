package kerberos

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/go-krb5/krb5/iana/errorcode"
	"github.com/go-krb5/krb5/messages"
	"github.com/go-krb5/krb5/service"
	"github.com/go-krb5/krb5/types"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// skewMax is how much the clocks of client and server may differ.
const skewMax = 5 * time.Minute

// replayCacheMu makes it atomic to look up an authenticator in the library's replay cache and to add it.
var replayCacheMu sync.Mutex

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
	// The server name in a ticket is not encrypted, so a replay could change it. The cache therefore gets the name
	// whose key decrypted the ticket.
	replayCacheMu.Lock()
	defer replayCacheMu.Unlock()
	if service.GetReplayCache(skewMax).IsReplay(m.name, req.Authenticator) {
		return refusal("the token was used before", nil)
	}
	return nil
}
