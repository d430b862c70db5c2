package members

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestSecurePortsSurvive takes ZooKeeper 3.10's ways to give a server a secure port through a change of role and a restart.
func TestSecurePortsSurvive(t *testing.T) {
	t.Parallel()
	for name, form := range map[string]struct{ line, settings string }{
		"TLS only":            {line: ";;HOST:SECURE"},
		"both":                {line: ";HOST:PLAIN;HOST:SECURE"},
		"only settings":       {settings: "secureClientPort=SECURE\n"},
		"a plain port beside": {line: ";;HOST:SECURE", settings: "clientPort=PLAIN\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts, securePorts, dir := newHosts(t, 3), processes.FreePorts(t, 3), t.TempDir()
			request := certificates.Request{File: "all.pem", Name: "all", Hosts: []string{hosts[0].Host, hosts[1].Host, hosts[2].Host}}
			require.NoError(t, certificates.Make(dir, 365*24*time.Hour, []certificates.Request{request}))
			authority, certificate := filepath.Join(dir, certificates.AuthorityFile), filepath.Join(dir, request.File)
			fill := func(i int, text string) string {
				h := hosts[i]
				return strings.NewReplacer("HOST", h.Host, "PLAIN", fmt.Sprint(h.Ports[2]), "SECURE", fmt.Sprint(securePorts[i])).Replace(text)
			}
			lines := func(lastRole string) (text string) {
				for i, role := range []string{"participant", "participant", lastRole} {
					text += fill(i, fmt.Sprintf("server.%d=HOST:%d:%d:%s%s\n", i+1, hosts[i].Ports[1], hosts[i].Ports[0], role, form.line))
				}
				return text
			}
			run := func(i int, args ...string) (string, error) {
				return processes.Run(append(args, "--server", fill(i, "HOST:SECURE"), "--ca", authority, "--cert", certificate)...)
			}
			awaitRoles := func(i int, lastRole string) {
				processes.Eventually(t, "all servers answer over TLS", func() bool {
					list, err := run(i, "node", "list")
					return err == nil && strings.Count(list, "leader") == 1 && strings.Count(list, "follower") == 1+strings.Count(lastRole, "follower") &&
						strings.Contains(list, lastRole) && !strings.Contains(list, "unknown") && !strings.Contains(list, "down")
				})
			}
			dynamicFile := func(h *host) string { return filepath.Join(h.Dir, "zoo.cfg.dynamic") }
			for i, h := range hosts {
				require.NoError(t, h.WriteZooCfg(fmt.Sprintf("dataDir=%s\nreconfigEnabled=true\ndynamicConfigFile=%s\n"+
					"ssl.keyStore.location=%s\nssl.trustStore.location=%s\n%s", h.Data, dynamicFile(h), certificate, authority, fill(i, form.settings))))
				require.NoError(t, h.WriteMyID())
				require.NoError(t, os.WriteFile(dynamicFile(h), []byte(lines("participant")), 0o600))
				h.Args = h.ZabkeeperArgs(processes.Binary)
				h.cluster.Start(h.Server)
			}
			awaitRoles(0, "follower")

			output, err := run(0, "node", "add", "--observer", fill(2, "HOST:SECURE"))
			require.NoError(t, err, output)
			processes.Eventually(t, "the files differ only in the role", func() bool {
				return !slices.ContainsFunc(hosts, func(h *host) bool {
					text, err := os.ReadFile(dynamicFile(h))
					return err != nil || string(text) != lines("observer")
				})
			})
			processes.KillTogether(hosts[2].Server)
			hosts[2].cluster.Start(hosts[2].Server)
			awaitRoles(2, "observer")

			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			reply, _ := client.FourLetterWord(ctx, fill(2, "HOST:SECURE"), "srvr") // it is refused
			require.NotContains(t, reply, "Mode:", "the secure port answers without TLS")
		})
	}
}
