package join

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// CreateToken creates a token, and its invitation in the cluster. If a server fails just then, it tries again, because
// a server that joined without a token would never be let in.
func CreateToken(ctx context.Context, c remote.Cluster, valid time.Duration) (token replica.Token, err error) {
	session, err := c.Connect(ctx, client.Options{Operator: true})
	if err != nil {
		return token, err
	}
	defer remote.Close(session)
	ctx, cancel := context.WithTimeout(ctx, InviteTimeout)
	defer cancel()
	_, _ = rand.Read(token[:]) // never fails
	for {
		var answer wire.ErrorCode
		err = createInvitation(ctx, c, session, token.InvitationPath(), client.CreateOptions{Mode: client.ModeTTL, TTL: valid})
		refused := errors.As(err, &answer) && answer != client.ErrConnectionLoss && answer != client.ErrNotReadOnly
		if err == nil || ctx.Err() != nil || refused {
			break
		}
		time.Sleep(invitePause)
	}
	if errors.Is(err, client.ErrUnimplemented) {
		err = errors.New("invitations need znodes with a time to live; enable extended_types on the servers")
	}
	return token, err
}

// InviteTimeout limits the work on an invitation after connecting. It takes about ten round trips, and may have to wait for
// an election.
const InviteTimeout = 20 * time.Second

// invitePause is the pause between attempts to create an invitation.
const invitePause = 50 * time.Millisecond

// createInvitation creates an invitation that lasts as long as o says.
func createInvitation(ctx context.Context, c remote.Cluster, session *client.Client, invitation string, o client.CreateOptions) error {
	o.ACL = append(client.ReadACL(), replica.SuperUserOnlyACL())
	if err := reserveServerID(ctx, c, session, invitation, o); err != nil {
		return err
	}
	_, err := session.Create(ctx, invitation, nil, o)
	if errors.Is(err, client.ErrNodeExists) {
		return nil // an earlier attempt has created it, and its reply was lost
	}
	return err
}

// numberPath is the prefix of the paths of the znodes that reserve server numbers for invited servers.
const numberPath = tree.PathInvitations + "number-"

// reserveServerID reserves a server number for the given invitation. Without a reservation, servers that join at the same
// time would choose the same number.
func reserveServerID(ctx context.Context, c remote.Cluster, session *client.Client, invitation string, o client.CreateOptions) error {
	self, err := c.Asker().Self(ctx, session.Server())
	if err != nil {
		return err
	}
	for number := nextFreeServerID(ctx, c, self); ; number++ {
		_, err := session.Create(ctx, fmt.Sprintf("%s%d", numberPath, number), []byte(invitation), o)
		if !errors.Is(err, client.ErrNodeExists) {
			return err
		}
	}
}

// reservedServerID returns the server number that is reserved for the given invitation, or 0 if it finds none.
func reservedServerID(ctx context.Context, session *client.Client, invitation string) uint32 {
	dir, prefix := path.Split(numberPath)
	names, _ := session.Children(ctx, path.Clean(dir)) // if this fails, the server chooses a number
	for _, name := range names {
		text, reserves := strings.CutPrefix(name, prefix)
		number, _ := strconv.ParseUint(text, 10, 31)
		if data, _, err := session.Get(ctx, dir+name); reserves && err == nil && string(data) == invitation {
			return uint32(number)
		}
	}
	return 0
}

// TokenVariable passes a token to a server without showing it in process lists.
const TokenVariable = "ZABKEEPER_TOKEN"

func readToken(file string) (string, error) {
	b, err := textfile.Read(file)
	if err != nil {
		return "", fmt.Errorf("token: %w", err)
	}
	return string(b), nil
}

// lookUpInvitation reports an invalid token early; the servers check it again. It returns the number that is reserved for
// the server with the token, or 0.
func lookUpInvitation(ctx context.Context, c remote.Cluster, token replica.Token) (number uint32, err error) {
	session, err := c.Connect(ctx, client.Options{ReadOnly: true})
	if err != nil {
		return 0, nil //nolint:nilerr // clients may not be served at the moment
	}
	defer remote.Close(session)
	ctx, cancel := context.WithTimeout(ctx, InviteTimeout)
	defer cancel()
	if err := session.Sync(ctx, "/"); err != nil {
		return 0, nil //nolint:nilerr // clients may not be served at the moment
	}
	if _, valid, err := session.Exists(ctx, token.InvitationPath()); err == nil && !valid {
		return 0, replica.ErrToken
	}
	return reservedServerID(ctx, session, token.InvitationPath()), nil
}

// GivenToken says where the user has put a token. The zero value has only TokenVariable.
type GivenToken struct{ Text, File string }

// Read returns the token, or "" if the user has given none.
func (g GivenToken) Read() (string, error) {
	if g.File != "" {
		return readToken(g.File)
	}
	return cmp.Or(g.Text, os.Getenv(TokenVariable)), nil
}

// ReadOrSelfInvite returns the token of a server that joins for the first time, and the number that is reserved for it. If no
// token was given, the server invites itself, which the cluster allows to operators. If that fails, the token is "".
func (g GivenToken) ReadOrSelfInvite(ctx context.Context, c remote.Cluster) (given string, number uint32, err error) {
	if given, err = g.Read(); err != nil {
		return "", 0, err
	}
	if given == "" {
		token, err := CreateToken(ctx, c, time.Hour)
		if err != nil {
			return "", 0, nil //nolint:nilerr // a cluster that needs a token refuses the server with a message
		}
		given = token.String()
	}
	token, err := replica.ParseToken(given)
	if err == nil {
		number, err = lookUpInvitation(ctx, c, token)
	}
	return given, number, err
}
