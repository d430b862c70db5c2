package diagnosis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestServersThatRequireLessAreNamed(t *testing.T) {
	with := func(rules wire.ClientRules) *Self {
		return &Self{Clients: rules, Figures: &Figures{}}
	}
	logins := func(schemes ...string) *Self { return with(wire.ClientRules{Logins: schemes}) }
	encrypted := with(wire.ClientRules{TLS: true})
	for _, c := range []struct {
		first, second *Self
		want          string
	}{
		{logins("sasl", "x509"), logins("x509", "sasl"), ""},
		{logins("sasl"), nil, ""},
		{logins("sasl"), &Self{}, ""},
		{logins("sasl"), logins(), "2: unlike server 1, it admits clients without a login by sasl"},
		{logins("sasl", "digest"), logins("sasl"), "1: unlike server 2, it admits clients without a login by sasl"},
		{encrypted, logins(), "2: unlike server 1, it admits clients without TLS"},
		{encrypted, with(wire.ClientRules{TLS: true, Certificate: true}), "1: unlike server 2, it admits clients without a certificate"},
	} {
		got := ""
		for _, f := range Diagnose([]Server{{ID: 1, Self: c.first}, {ID: 2, Self: c.second}}).Findings {
			if f.Code == RequirementsDiffer {
				got += fmt.Sprintf("%d: %s", f.Server, f.Evidence)
			}
		}
		require.Equal(t, c.want, got)
	}
}
