package clients

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// writeDuring writes without a pause while change runs. The session must survive, with every acknowledged write.
func writeDuring(t *testing.T, o client.Options, change func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	o.SessionTimeout = 20 * time.Second
	conn := processes.Connect(t, o)
	session := conn.SessionID()
	_, err := conn.Create(ctx, "/during", nil, client.CreateOptions{})
	require.NoError(t, err)
	changed, written := make(chan struct{}), make(chan []string, 1)
	go func() {
		var names []string
		for i := 0; ctx.Err() == nil; i++ {
			select {
			case <-changed:
				written <- names
				return
			default:
			}
			name := strconv.Itoa(i)
			o := client.CreateOptions{Mode: client.ModeEphemeral}
			if _, err := conn.Create(ctx, "/during/"+name, nil, o); err == nil {
				names = append(names, name)
			}
		}
	}()
	change()
	close(changed)
	names := <-written
	children, err := conn.Children(ctx, "/during")
	require.NoError(t, err)
	for _, name := range names {
		if !slices.Contains(children, name) {
			t.Errorf("the acknowledged write of /during/%s was lost", name)
		}
	}
	if conn.SessionID() != session || len(names) == 0 {
		t.Errorf("the session was lost, or no write succeeded (%d did)", len(names))
	}
}

// makeCertificates returns a directory with a new authority and its certificates.
func makeCertificates(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	_, err := processes.Run("cert", "--dir", dir)
	require.NoError(t, err)
	return dir
}

// restartAll restarts the servers one after another.
func restartAll(c *processes.Cluster) {
	for _, s := range c.Servers {
		s.Kill()
		c.StartAll()
	}
}

// TestFromPlainToTLS turns TLS on as docs/operate/certificates.md says, while a client writes.
func TestFromPlainToTLS(t *testing.T) {
	files := makeCertificates(t)
	c := processes.New(t, 3)
	tlsFiles := fmt.Sprintf("certificate = %q\ntrusted = %q\n", filepath.Join(files, "server-1.pem"),
		filepath.Join(files, "ca.pem"))
	writeDuring(t, client.Options{Servers: c.Addresses()}, func() {
		for _, step := range []string{"unified = true\n", "unified = true\nenabled = true\n", "enabled = true\n"} {
			c.Configure("[server_tls]\n" + step + tlsFiles)
			restartAll(c)
		}
	})
}

// TestNewAuthority replaces the authority and all certificates while a client writes. Existing connections keep the
// old ones, so the servers restart after each step.
func TestNewAuthority(t *testing.T) {
	files, renewed := makeCertificates(t), makeCertificates(t)
	read := func(dir, name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return b
	}
	replace := func(name string, content []byte) {
		file := filepath.Join(files, name)
		require.NoError(t, os.WriteFile(file+".new", content, 0o600))
		require.NoError(t, os.Rename(file+".new", file))
	}
	tlsFiles := fmt.Sprintf("certificate = %q\ntrusted = %q\n", filepath.Join(files, "server-1.pem"),
		filepath.Join(files, "ca.pem"))
	cluster := processes.NewWith(t, 3, "[tls]\nunified = true\nclients = \"need\"\n"+tlsFiles+"[server_tls]\nenabled = true\n"+
		tlsFiles)
	k, err := certificates.New(certificates.Options{Certificate: filepath.Join(files, "client.pem"),
		Trusted: filepath.Join(files, "ca.pem")})
	require.NoError(t, err)
	writeDuring(t, client.Options{Servers: cluster.Addresses(), Dialer: k.Dial}, func() {
		before, after := read(files, "ca.pem"), read(renewed, "ca.pem")
		replace("ca.pem", append(before, after...))
		restartAll(cluster)
		replace("server-1.pem", read(renewed, "server-1.pem"))
		replace("client.pem", read(renewed, "client.pem"))
		restartAll(cluster)
		replace("ca.pem", after)
		restartAll(cluster)
	})
}
