package config

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	guard "github.com/zabkeeper/zabkeeper/internal/security/protection"
)

// TestAdviceTurnsAProtectionOff follows what a server with an omission says, in each image.
func TestAdviceTurnsAProtectionOff(t *testing.T) {
	advice := regexp.MustCompile(`write (?:the variable )?'(.*)'(?: in (\w+))?$`)
	for image, variable := range map[guard.Source]string{
		guard.OfficialImage:  "ZOO_MY_ID=1",
		guard.BitnamiImage:   "ALLOW_ANONYMOUS_LOGIN=yes",
		guard.ConfluentImage: "ZOOKEEPER_CLIENT_PORT=2181",
	} {
		for _, omitted := range []guard.Set{guard.Logins, guard.Rules} {
			match := advice.FindStringSubmatch(image.Explain(omitted))
			require.NotNil(t, match, image.Explain(omitted))
			advised := match[1]
			if match[2] != "" {
				advised = match[2] + "=" + advised
			}
			box, c, _ := fromContainer(t, variable, advised)
			require.Equal(t, image, box.Image, advised)
			require.Equal(t, omitted == guard.Logins, c.EnforceAuthSet, advised)
			require.Equal(t, omitted == guard.Rules, c.AccessFileSet, advised)
		}
	}
}
