package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// connectingCommands has arguments for each command that shows the flags --server, --auth and --tls.
var connectingCommands = map[string]string{
	"backup restore": "--dry-run DATA", "balance": "--listen 127.0.0.1:0", "bench": "", "chat": "--room a --name a", "cli": "ls /",
	"cp": "/a /b", "create": "/a", "delete": "/a", "deleteall": "/a", "diff": "/a /b", "du": "", "edit": "/missing", "elect": "/a true",
	"export": "", "fault": "", "find": "/", "get": "/", "import": "", "lock": "/a true", "ls": "", "mv": "/a /b", "node add": "2",
	"node invite": "", "node list": "", "node format": "", "node remove": "2", "read": "/", "set": "/a x", "stat": "/", "status": "", "top": "--once",
	"top end": "0x1", "top owner": "/", "top release": "10.0.0.1", "top slow": "10.0.0.1", "tree": "", "watch": "/", "word": "dump",
	"multi": "", "put": "/a x", "append": "/a x", "trace": "", "history": "", "undo": "/a",
	"getAcl": "/", "setAcl": "/a world:anyone:cdrwa", "setquota": "-n 1 /a", "listquota": "/a", "delquota": "/a", "whoami": "",
	"elect-leader": "", "config show": "",
}

var (
	// needingAnEnsemble are the commands that do not get far enough with a single server.
	needingAnEnsemble = []string{"backup create", "follow", "lead", "migrate", "node replace"}
	// askingWithWords send only four-letter words here, which need no login.
	askingWithWords = []string{"balance", "node add", "node format", "node list", "node remove", "status", "word"}
)

// TestCommandsObeyTheConnectionFlags looks at what each command sends to the server in --server.
func TestCommandsObeyTheConnectionFlags(t *testing.T) {
	server := embedded.Start(t)
	data := filepath.Join(t.TempDir(), "data")
	stopped, err := embedded.New(embedded.Options{Dir: data})
	require.NoError(t, err)
	require.NoError(t, stopped.Close())
	for _, name := range commandsWithFlag(newRootCommand(&cluster.Environment{Cluster: new(cluster.Flags)}), "auth") {
		if slices.Contains(needingAnEnsemble, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			arguments, known := connectingCommands[name]
			require.True(t, known, "add the command to connectingCommands")
			arguments = strings.Replace(arguments, "DATA", data, 1)
			const tlsHandshake = 22
			require.NoError(t, runUntilSent(t, server, name, "--tls "+arguments, func(sent []byte) bool { return sent[0] == tlsHandshake }))
			if slices.Contains(askingWithWords, name) {
				return
			}
			err := runUntilSent(t, server, name, "--auth digest:anna:secret "+arguments, func(sent []byte) bool {
				return bytes.Contains(sent, []byte("anna:secret"))
			})
			require.NoError(t, err)
		})
	}
}

func commandsWithFlag(parent *cobra.Command, flag string) (names []string) {
	for _, c := range parent.Commands() {
		if c.Flags().Lookup(flag) != nil {
			names = append(names, strings.TrimPrefix(c.CommandPath(), "zabkeeper "))
		}
		names = append(names, commandsWithFlag(c, flag)...)
	}
	return names
}

// runUntilSent runs a command until it has sent what is wanted on one of its connections, which are relayed to a server.
func runUntilSent(t *testing.T, server, name, arguments string, wanted func(sent []byte) bool) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	seen, markSeen := context.WithCancel(t.Context())
	defer markSeen()
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go relayUntil(nc, server, func(sent []byte) bool {
				if wanted(sent) {
					markSeen()
					cancel()
				}
				return seen.Err() != nil
			})
		}
	}()
	streams := console.Streams{Stdin: strings.NewReader(`{"path":"/imported"}`), Stdout: io.Discard, Stderr: io.Discard}
	root := newRootCommand(&cluster.Environment{Streams: streams, Cluster: &cluster.Flags{}})
	root.SetArgs(strings.Fields(name + " --server " + l.Addr().String() + " " + arguments))
	err = root.ExecuteContext(ctx)
	if seen.Err() != nil {
		return nil
	}
	return errors.Join(errors.New("the command has ignored the flag"), err)
}

// relayUntil relays a connection until done returns true for all that the client has sent.
func relayUntil(nc net.Conn, server string, done func(sent []byte) bool) {
	defer nc.Close()
	to, err := net.Dial("tcp", server)
	if err != nil {
		return
	}
	defer to.Close()
	go func() {
		_, _ = io.Copy(nc, to)
		_ = nc.Close()
	}()
	var sent []byte
	for buffer := make([]byte, 4096); ; {
		n, err := nc.Read(buffer)
		if sent = append(sent, buffer[:n]...); err != nil || done(sent) {
			return
		}
		_, _ = to.Write(buffer[:n]) // after a failure, the copy ends the connection
	}
}
