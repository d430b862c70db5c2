package resolver

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// dualStack has the answer for each family: an address, fails, or "" if the name has none.
type dualStack struct{ ip4, ip6 string }

const fails = "fails"

func (d *dualStack) lookUpFamily(_ context.Context, network, host string) ([]netip.Addr, error) {
	answer := map[string]string{"ip4": d.ip4, "ip6": d.ip6}[network]
	if answer == "" || answer == fails {
		return nil, &net.DNSError{Name: host, IsNotFound: answer == "", IsTemporary: answer == fails}
	}
	return []netip.Addr{netip.MustParseAddr(answer)}, nil
}

// lookUp behaves as Go's resolver, which hides the failure of one family, and reports the error that came last.
func (d *dualStack) lookUp(ctx context.Context, host string) ([]netip.Addr, error) {
	four, _ := d.lookUpFamily(ctx, "ip4", host)
	six, err := d.lookUpFamily(ctx, "ip6", host)
	if found := append(four, six...); len(found) > 0 {
		return found, nil
	}
	return nil, err
}

func TestEachFamilyKeepsItsLastGoodAnswer(t *testing.T) {
	type step struct {
		dualStack
		want string
	}
	both := step{dualStack{"192.0.2.1", "fd00::1"}, "[192.0.2.1 fd00::1]"}
	for name, steps := range map[string][]step{
		"IPv4 fails": {
			both,
			{dualStack{fails, "fd00::2"}, "[fd00::2 192.0.2.1]"},
			{dualStack{fails, "fd00::2"}, "[fd00::2 192.0.2.1]"},
			{dualStack{"192.0.2.2", "fd00::2"}, "[192.0.2.2 fd00::2]"},
		},
		"IPv6 begins to fail": {both, {dualStack{"192.0.2.2", fails}, "[192.0.2.2 fd00::1]"}},
		"IPv6 never answers": {
			{dualStack{"192.0.2.1", fails}, "[192.0.2.1]"},
			{dualStack{"192.0.2.2", fails}, "[192.0.2.2]"},
		},
		"IPv4 is withdrawn": {both, {dualStack{"", "fd00::1"}, "[fd00::1]"}},
		"the only family fails": {
			{dualStack{"192.0.2.1", ""}, "[192.0.2.1]"},
			{dualStack{fails, ""}, "[192.0.2.1]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var service dualStack
			for _, lookUp := range []lookupFunc[netip.Addr]{service.lookUp, withEmptyAnswers(service.lookUp)} {
				synctest.Test(t, func(t *testing.T) {
					c := cache[netip.Addr]{lookUp: lookUp, complete: familyLookup(service.lookUpFamily).complete}
					for _, s := range steps {
						service = s.dualStack
						got, err := c.get(t.Context(), "zk1", refreshWaitMax)
						require.NoError(t, err)
						require.Equal(t, s.want, fmt.Sprint(got))
					}
				})
			}
		})
	}
}
