package identity

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Programs that were written against 0.6.0 call AuthorizeAdminOrRootOwner without CheckCommandRules.
func TestGovernIgnoresOwnersUnderRulesInForce(t *testing.T) {
	for trial, want := range map[bool]error{false: errOnlyOperators, true: auth.ErrNotOwner} {
		current := new(policy.Current)
		current.Store(&policy.Policy{Rules: access.New([]access.Rule{{Path: "/team", Trial: trial}})})
		providers, err := auth.New(auth.Options{Policy: current})
		require.NoError(t, err)
		log := clientlog.New(new(zerolog.Nop()), new(counters.Counters), func() time.Duration { return 0 })
		authorizer := NewAuthorizer(auth.Gate{Logins: providers}, 0, state.New(replica.NewState()), log, nil)

		err = authorizer.AuthorizeAdminOrRootOwner(auth.Copy, "digest", []byte("app:secret"), &auth.Connection{Address: "10.0.0.1"}, "10.0.0.1:5", wire.PermRead)
		require.ErrorIs(t, err, want)
	}
}

func TestAnAddressGetsNoSnapshotFromServersWithKeys(t *testing.T) {
	providers, err := auth.New(auth.Options{})
	require.NoError(t, err)
	log := clientlog.New(new(zerolog.Nop()), new(counters.Counters), func() time.Duration { return 0 })
	gate := auth.Gate{Logins: providers, Operators: auth.AdminAddresses{netip.MustParsePrefix("10.0.0.1/32")}, PeersNeedKeys: true}
	authorizer := NewAuthorizer(gate, 0, state.New(replica.NewState()), log, nil)
	authorize := func(need auth.Action) error {
		return authorizer.AuthorizeAdminOrRootOwner(need, "digest", []byte("any:one"), &auth.Connection{Address: "10.0.0.1"}, "10.0.0.1:5", wire.PermRead)
	}
	require.NoError(t, authorize(auth.Manage))
	require.ErrorIs(t, authorize(auth.Copy), auth.ErrAddressIsNoKey)
}
