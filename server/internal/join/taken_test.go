package join

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestWhoHasLostItsNumber(t *testing.T) {
	t.Setenv(TokenVariable, "")
	cluster := clusterAt{embedded.Start(t)}
	invite := func() string {
		token, err := CreateToken(t.Context(), cluster, time.Hour)
		require.NoError(t, err)
		return token.String()
	}
	forTwo, forThree, forFour := invite(), invite(), invite()
	row := config.Row{ID: 2, Host: "10.0.0.2", ElectionPort: 1, LeaderPort: 2, ClientPort: 3}
	here := []string{row.Server().Line()}
	elsewhere := []string{"server.2=10.0.0.9:1:2:participant;10.0.0.9:3"}
	running := []wire.FollowerStatus{{Number: 2, Member: true}}
	for _, test := range []struct {
		name          string
		members       []string
		followers     []wire.FollowerStatus
		stored, given string
		want          bool
	}{
		{"a member with a new token", here, nil, forThree, forFour, false},
		{"a member whose line was changed", elsewhere, nil, forThree, forThree, false},
		{"a running successor", elsewhere, running, forThree, "", true},
		{"a stopped successor", elsewhere, nil, forThree, forFour, true},
		{"an invited successor", nil, nil, forThree, forFour, true},
		{"its earlier reservation", nil, nil, forTwo, forFour, false},
		{"its new reservation", nil, nil, forThree, forTwo, false},
	} {
		stopped := stoppedServer{dir: filepath.Join(t.TempDir(), "data"), row: &row}
		require.NoError(t, tokenFile.writeBothCopies(stopped.dir, []byte(test.stored)))
		leader := &remote.Self{Number: 1, Members: test.members, Followers: test.followers}
		require.Equal(t, test.want, Request{Token: GivenToken{Text: test.given}}.isIDReassigned(t.Context(), cluster, leader, stopped), test.name)
	}
}
