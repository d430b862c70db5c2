package server

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/config"
)

// A reload must neither lock all users out, nor apply rules that count on a way to log in which this server lacks.
func TestSomeChangesOfLoginsWaitForARestart(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*config.Config)
		waits  bool
	}{
		"nothing changes":              {func(*config.Config) {}, false},
		"certificates become logins":   {func(c *config.Config) { c.X509.Enabled = true }, true},
		"the JAAS file is gone":        {func(c *config.Config) { c.SASL.JAASFile, c.SASL.Users = "", nil }, true},
		"the JAAS file is still named": {func(c *config.Config) { c.SASL.Users = nil }, false},
		"the users have moved":         {func(c *config.Config) { c.SASL.JAASFile = "" }, false},
	} {
		var started config.Config
		started.SASL.Enabled = true
		started.SASL.JAASFile = "jaas.conf"
		started.SASL.Users = map[string]string{"a": "one"}
		next := started
		test.change(&next)
		assert.Equal(t, test.waits, whyPolicyNeedsRestart(&started, &next, nil) != "", name)
	}
}
