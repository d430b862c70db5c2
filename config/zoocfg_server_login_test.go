package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
)

const (
	learnerSection = "QuorumLearner { " + digestLoginModule + ` required username="sync" password="s3cret"; };` + "\n"
	callersSection = "QuorumServer { " + digestLoginModule + ` required user_sync="s3cret"; };` + "\n"
	serverSections = learnerSection + callersSection

	namesJAAS      = jaasKey + "=jaas.conf\n"
	answersLogins  = answersLoginKey + "=true\n"
	logsIn         = answersLogins + logsInKey + "=true\n"
	requiresLogins = logsIn + requiresLoginKey + "=true\n"
)

// parseWithJAAS returns the settings of a member, and its warnings as one text.
func parseWithJAAS(lines, jaas string) (*Config, string, error) {
	const member = "dataDir=/data\nclientPort=2181\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	files := map[string]string{"/data/myid": "1", "jaas.conf": jaas}
	c, _, warnings, err := parseZooCfg("zoo.cfg", []byte(member+lines), readerOf(files))
	return c, Problems(warnings).Error(), err
}

func TestStepsOfServerLogins(t *testing.T) {
	own := &sasl.Credentials{User: "sync", Password: "s3cret"}
	callers := sasl.NewDigestMD5ForLearners(map[string]string{"sync": "s3cret"}).WithOld(map[string]string{})
	prefixed := strings.ReplaceAll(requiresLogins, "quorum.", "zookeeper.quorum.")
	for lines, want := range map[string]*peerlogin.Login{
		"":             nil,
		prefixed:       nil,
		answersLogins:  {Callers: callers},
		logsIn:         {Callers: callers, Own: own},
		requiresLogins: {Callers: callers, Own: own, Required: true},
	} {
		c, _, err := parseWithJAAS(namesJAAS+lines, jaasFile+serverSections)
		require.NoError(t, err, lines)
		assert.Equal(t, want, c.ServerLogin, lines)
		assert.Equal(t, map[string]string{"bob": "pw"}, c.SASL.Passwords(), "servers are not clients")
	}
}

func TestServerSectionsWithOtherNames(t *testing.T) {
	usual, _, err := parseWithJAAS(namesJAAS+requiresLogins, serverSections)
	require.NoError(t, err)
	names := ownSectionKey + "=MyLearner\n" + callersSectionKey + "=MyServer\n"
	jaas := strings.ReplaceAll(serverSections, "Quorum", "My") + strings.ReplaceAll(serverSections, "s3cret", "unused")
	renamed, warnings, err := parseWithJAAS(namesJAAS+requiresLogins+names, jaas)
	require.NoError(t, err)
	assert.Empty(t, warnings)
	assert.Empty(t, Changed(usual, renamed))

	other, _, err := parseWithJAAS(namesJAAS+requiresLogins, jaas)
	require.NoError(t, err)
	assert.Equal(t, []string{"quorum.auth.*"}, Changed(usual, other), "a reload must ask for a restart")
}

func TestMistakesInServerLogins(t *testing.T) {
	const on = namesJAAS + requiresLogins
	const kerberos = " { " + kerberosLoginModule + ` required principal="zk/a@R"; };`
	for _, c := range []struct{ lines, jaas, want string }{
		{requiresLogins, serverSections, "needs a JAAS file"},
		{requiresLogins + jaasKey + "=lost.conf", serverSections, "cannot read the JAAS file"},
		{on, learnerSection + jaasFile, "section QuorumServer is missing"},
		{on, callersSection, "no section QuorumLearner"},
		{on, strings.Replace(serverSections, "user_", "", 1), "this section has no users"},
		{on, strings.Replace(serverSections, `s3cret"`, "s3cret", 1), "closing quote"},
		{on, learnerSection + "QuorumServer" + kerberos, "Kerberos between servers"},
		{on, callersSection + "QuorumLearner" + kerberos, "Kerberos between servers"},
		{namesJAAS + logsInKey + "=true", serverSections, "write " + answersLoginKey},
		{namesJAAS + answersLogins + requiresLoginKey + "=true", serverSections, "write " + logsInKey},
	} {
		_, warnings, err := parseWithJAAS(c.lines, c.jaas)
		require.ErrorContains(t, err, c.want)
		assert.Len(t, err, 1)
		assert.NotContains(t, err.Error()+warnings, "s3cret")
	}
}

func TestDoubtfulServerLogins(t *testing.T) {
	for _, c := range []struct{ lines, jaas, want string }{
		{logsIn + "quorum.auth.serverRequireSASL=true", serverSections, "still accept callers"},
		{requiresLogins, strings.Replace(serverSections, "s3cret", "s3cret2", 1), "has another password"},
		{requiresLogins, strings.ReplaceAll(serverSections, "s3cret", ""), "the password is empty"},
		{requiresLogins + callersSectionKey + "=Server", learnerSection + jaasFile, "also for clients"},
		{requiresLogins + "fips-mode=true", serverSections, "MD5"},
	} {
		_, warnings, err := parseWithJAAS(namesJAAS+c.lines, c.jaas)
		require.NoError(t, err)
		assert.Contains(t, warnings, c.want)
		assert.NotContains(t, warnings, "s3cret")
	}
}

func TestMisspelledKeysOfServerLogins(t *testing.T) {
	for line, meant := range map[string]string{
		"quorum.auth.enableSASL=true":           answersLoginKey,
		"quorum.auth.serverRequiresSasl=true":   requiresLoginKey,
		"quorum.auth.learner.loginContext=Mine": ownSectionKey,
		"quorum.auth.server.loginContext=Mine":  callersSectionKey,
	} {
		_, warnings, err := parseWithJAAS(line, "")
		require.NoError(t, err)
		assert.Contains(t, warnings, "did you mean "+meant)
	}

	const harmless = `quorum.auth.learner.loginContext=QuorumLearner
quorum.auth.server.loginContext=QuorumServer
quorum.auth.kerberos.servicePrincipal=zookeeper/_HOST
quorum.cnxn.threads.size=20`
	_, warnings, err := parseWithJAAS(namesJAAS+requiresLogins+harmless, serverSections)
	require.NoError(t, err)
	assert.Empty(t, warnings)
}

func TestOnlyRequiredLoginsReplaceCertificates(t *testing.T) {
	for _, clients := range []string{"none", "want"} {
		encrypts := namesJAAS + "sslQuorum=true\nssl.quorum.keyStore.location=.\nssl.quorum.trustStore.location=.\n" +
			"ssl.quorum.clientAuth=" + clients + "\n"
		for _, lines := range []string{"", answersLogins, logsIn} {
			_, _, err := parseWithJAAS(encrypts+lines, serverSections)
			assert.ErrorContains(t, err, "anyone could pose as a server", lines)
		}
		_, _, err := parseWithJAAS(encrypts+requiresLogins, serverSections)
		assert.NoError(t, err)
	}
}
