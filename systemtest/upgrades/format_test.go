package upgrades_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

func outputOf(t *testing.T, args ...string) string {
	t.Helper()
	out, err := processes.Run(args...)
	require.NoError(t, err, out)
	return out
}

func turnOnFormat3(t *testing.T, c *processes.Cluster) {
	t.Helper()
	require.Contains(t, outputOf(t, "node", "format", "--server", c.Servers[0].Client, "3"), "has data format 3")
}

// writeLikeKeeper sends each of Keeper's writes, and leaves the znode at path with the child "kept". It returns the last zxid.
func writeLikeKeeper(t *testing.T, address, path string) int64 {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	exchange := func(request []byte) []byte {
		conn.Write(wire.AppendBuffer(nil, request))
		var length uint32
		require.NoError(t, binary.Read(conn, binary.BigEndian, &length))
		reply := make([]byte, length)
		_, err := io.ReadFull(conn, reply)
		require.NoError(t, err)
		return reply
	}
	var last wire.ReplyHeader
	call := func(op wire.OpCode, body []byte) {
		r := wire.NewReader(exchange(append(wire.RequestHeader{Xid: 1, Op: op}.Append(nil), body...)))
		last.Decode(&r)
		require.Equal(t, wire.OK, last.Err, op)
	}
	at := func(child string) []byte { return wire.AppendInt(wire.AppendString(nil, path+child), -1) }

	exchange((&wire.ConnectRequest{TimeoutMs: 30_000, Password: make([]byte, wire.PasswordBytes)}).Append(nil))
	for _, child := range []string{"", "", "/kept", "/a", "/a/b", "/c"} {
		create := wire.CreateRequest{Path: []byte(path + child), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
		call(wire.OpCreateIfNotExists, create.Append(nil))
	}
	call(wire.OpCheckStat, (&wire.Stat{Czxid: last.Zxid, Mzxid: -1, Pzxid: -1, Ctime: -1, Mtime: -1}).Append(at("/c")))
	call(wire.OpTryRemove, at("/c"))
	call(wire.OpRemoveRecursive, at("/a"))
	call(wire.OpKeeperCheckNotExists, at("/a"))
	call(wire.OpCloseSession, nil)
	return last.Zxid
}

// laterFormat matches what releases say when they meet format 3.
var laterFormat = regexp.MustCompile(`format [345]\b`)

const tooOld = "runs a release that is too old"

// startProgram returns a process that ends with the test, and a function that reads its output.
func startProgram(t *testing.T, program string, args ...string) (*process.Process, func() string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	p, err := process.Start(exec.Command(program, args...), log)
	require.NoError(t, err)
	output := func() string {
		text, _ := os.ReadFile(log)
		return string(text)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Log(output())
		}
	})
	return p, output
}

// TestReleasesStopAtFormat3 tries each release without that format on the stored files, and as a late member.
func TestReleasesStopAtFormat3(t *testing.T) {
	t.Parallel()
	for _, version := range releases.Before(t, "0.9.0") {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			old := releases.Program(t, version)
			c := processes.NewWith(t, 3, settings)
			turnOnFormat3(t, c)
			writeLikeKeeper(t, c.Servers[0].Client, "/house")
			c.Settle()
			leader, s := c.AwaitLeader(), c.Followers()[0]
			requireRefusal := func(what string, s *processes.Server) {
				processes.Eventually(t, what+" stops or is refused", func() bool {
					return laterFormat.MatchString(s.ReadLog()) || strings.Contains(leader.ReadLog(), fmt.Sprint("server ", s.ID, " ", tooOld))
				})
				require.NotContains(t, s.ReadLog(), "serving clients", what)
				s.Kill()
			}

			for _, emptied := range []bool{false, true} {
				s.End(timeout)
				require.NoError(t, os.Remove(s.Log))
				if emptied {
					require.NoError(t, os.RemoveAll(s.Data))
				}
				c.Program = old
				c.Start(s)
				if !emptied {
					processes.Eventually(t, "it refuses the directory", s.Ended)
				}
				requireRefusal("a member", s)
				replace(t, c, s, processes.Binary)
				require.Contains(t, outputOf(t, "ls", "--server", s.Client, "/house"), "kept")
			}
		})
	}
}

// TestBackupsInFormat3 restores states from a continuous backup that has run through the switch.
func TestBackupsInFormat3(t *testing.T) {
	t.Parallel()
	c := processes.NewWith(t, 3, settings)
	address := c.Servers[0].Client
	follow := func(program string) (*process.Process, string) {
		folder := t.TempDir()
		p, _ := startProgram(t, program, "backup", "create", "--continuous", folder, address)
		processes.Eventually(t, "there is a backup", func() bool {
			_, err := processes.Run("backup", "verify", folder)
			return err == nil
		})
		return p, folder
	}
	_, folder := follow(processes.Binary)
	turnOnFormat3(t, c)
	require.Contains(t, outputOf(t, "status", address), "has data format 3")
	first := fmt.Sprintf("%#x", writeLikeKeeper(t, address, "/first"))
	writeLikeKeeper(t, address, "/second")
	backups, _ := filepath.Glob(folder + "/2*")
	require.Len(t, backups, 1)
	processes.Eventually(t, "the backup has the writes", func() bool {
		out, _ := processes.Run("history", "--path", "/second/a/b", backups[0])
		return regexp.MustCompile(`(?m)^removeRecursive .*result=ok`).MatchString(out)
	})

	fresh := processes.New(t, 1).Servers[0].Client
	require.Contains(t, outputOf(t, "backup", "restore", "--at", first, folder, fresh), "format 3, which is off")
	require.Contains(t, outputOf(t, "node", "format", "--server", fresh), "has data format 2")
	require.NotContains(t, outputOf(t, "backup", "restore", "--replace", "--at", first, folder, address), "format")
	require.Contains(t, outputOf(t, "node", "format", "--server", address), "has data format 3")
	for _, server := range []string{fresh, address} {
		require.Contains(t, outputOf(t, "ls", "--server", server, "/first"), "kept")
		require.NotContains(t, outputOf(t, "ls", "--server", server, "/"), "second")
	}
}
