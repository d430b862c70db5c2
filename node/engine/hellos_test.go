package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestBackupTokenAdmitsOnlyCommandsThatProveIt(t *testing.T) {
	e := bootMachine(t, vfs.NewMemory(), nil, tableRow(1), tableRow(2), tableRow(3)).e
	directory, token := zab.Incarnation{9}, replica.Token{1}
	permission := func(server zxid.ServerID, proof []byte) roster.Permission {
		return e.rosterHelloWithPermission(&peer.Hello{Server: server, Incarnation: directory, Follows: true, Proof: string(proof)}).Permission
	}
	require.Equal(t, roster.Uninvited, permission(roster.FirstTransientID, nil), "no token is set")

	e.SetBackupToken(token)
	require.Equal(t, roster.LetIn, permission(roster.FirstTransientID, token.Proof(directory)))
	require.Equal(t, roster.Uninvited, permission(roster.FirstTransientID, nil))
	require.Equal(t, roster.Uninvited, permission(roster.FirstTransientID, token.Proof(zab.Incarnation{8})), "another directory's proof")
	require.Equal(t, roster.Uninvited, permission(4, token.Proof(directory)), "a server needs an invitation")

	e.SetBackupToken(replica.Token{2})
	require.Equal(t, roster.Uninvited, permission(roster.FirstTransientID, token.Proof(directory)), "the token was replaced")
}

func TestBackupTokenMayCopy(t *testing.T) {
	e := bootMachine(t, vfs.NewMemory(), nil, tableRow(1), tableRow(2), tableRow(3)).e
	token := replica.Token{1}
	invitation := e.BackupInvitationPath(7, token.SessionProof(7))
	require.False(t, e.AdmitsBackup(invitation), "no token is set")
	e.SetBackupToken(token)
	require.True(t, e.AdmitsBackup(invitation))
	require.Empty(t, e.BackupInvitationPath(8, token.SessionProof(7)), "another session's proof")
	e.SetBackupToken(replica.Token{2})
	require.False(t, e.AdmitsBackup(invitation), "the token was replaced")
}
