package encryption

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

func TestCertificateForDialingMustNameAServer(t *testing.T) {
	table, err := config.ParseTable("nodes.txt", []byte("1 one.test 3888 2888 2181\n2 two.test 3888 2888 2181\n"))
	require.NoError(t, err)
	for name, test := range map[string]struct {
		host               string
		checkHosts         bool
		mistakes, warnings int
	}{
		"its own host":      {"one.test", true, 0, 0},
		"another name":      {"app.test", true, 1, 0},
		"an address of NAT": {"192.0.2.1", true, 0, 1},
		"without the check": {"app.test", false, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{
				{File: "accept.pem", Name: "accept", Hosts: []string{"one.test"}},
				{File: "dial.pem", Name: "dial", Hosts: []string{"one.test"}},
				{File: "renewed.pem", Name: "renewed", Hosts: []string{test.host}},
			}))
			c := config.Defaults()
			s := &c.ServerTLS
			s.Enabled, s.CheckHosts = true, test.checkHosts
			s.Trusted = filepath.Join(dir, certificates.AuthorityFile)
			s.Certificate, s.DialCertificate = filepath.Join(dir, "accept.pem"), filepath.Join(dir, "dial.pem")
			keys := &Keys{Config: c, Log: zerolog.Nop(), Host: "one.test"}
			running, err := keys.certificatesForPeers(s, table)
			require.NoError(t, err)

			require.NoError(t, os.Rename(filepath.Join(dir, "renewed.pem"), s.DialCertificate))
			mistakes, warnings := TryHandshakes(t.Context(), c, table, "one.test")
			require.Len(t, mistakes, test.mistakes)
			require.Len(t, warnings, test.warnings)
			_, err = (&Keys{Config: c, Log: zerolog.Nop()}).certificatesForPeers(s, table)
			require.NoError(t, err, "a server must start all the same")

			var isRejected, isUsed bool
			require.Eventually(t, func() bool {
				expiry, _ := running.Roles()[1].Expiry()
				isRejected, isUsed = expiry.Rejected != "", running.DialingCertificate().Subject.CommonName == "renewed"
				return isRejected || isUsed
			}, time.Minute, 10*time.Millisecond)
			require.Equal(t, test.mistakes > 0, isRejected)
			require.NotEqual(t, isRejected, isUsed)
		})
	}
}
