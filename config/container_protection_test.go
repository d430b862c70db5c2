package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

const (
	loginOption    = "-Dzookeeper.sessionRequireClientSASLAuth=true"
	bitnamiZooCfg  = "/opt/bitnami/zookeeper/conf/zoo.cfg:dataDir=/bitnami/zookeeper/data\n"
	bitnamiClients = "ZOO_ENABLE_AUTH=yes ZOO_SERVER_USERS=app ZOO_SERVER_PASSWORDS=one "
	bitnamiPeers   = "ZOO_ENABLE_QUORUM_AUTH=yes ZOO_QUORUM_LEARNER_USER=b ZOO_QUORUM_LEARNER_PASSWORD=three " +
		"ZOO_QUORUM_SERVER_USERS=a,b ZOO_QUORUM_SERVER_PASSWORDS=two,three "
)

// protectingVariables returns the variables of the three images for the logins and the TLS of a server, with values.
// ZOO_CLIENT_USER and ZOO_CLIENT_PASSWORD are for zkCli.sh.
func protectingVariables() (all []string) {
	for _, row := range []struct{ prefixes, variables string }{
		{"JVMFLAGS SERVER_JVMFLAGS KAFKA_OPTS EXTRA_ARGS", "=" + loginOption},
		{"ZOO_CFG_", "EXTRA=sslQuorum=true sslQuorum=true ssl_clientAuth=want"},
		{"ALLOW_", "ANONYMOUS_LOGIN=no EMPTY_PASSWORD=no"},
		{"ZOO_", "ENABLE_AUTH=yes ENABLE_AUTH=on ENABLE_QUORUM_AUTH=yes FIPS_MODE=yes"},
		{"ZOO_SERVER_ ZOO_QUORUM_SERVER_", "USERS=x PASSWORDS=x"},
		{"ZOO_QUORUM_LEARNER_", "USER=x PASSWORD=x"},
		{"ZOO_TLS_", "PORT_NUMBER=9 CLIENT_AUTH=want QUORUM_CLIENT_AUTH=want"},
		{"ZOO_TLS_CLIENT_ ZOO_TLS_QUORUM_", `ENABLE=true KEYSTORE_FILE=x KEYSTORE_PASSWORD=x KEYSTORE_TYPE=x
			TRUSTSTORE_FILE=x TRUSTSTORE_PASSWORD=x TRUSTSTORE_TYPE=x`},
		{"ZOOKEEPER_", `SECURE_CLIENT_PORT=9 SSL_QUORUM=true CLIENT_PORT_UNIFICATION=true SSL_AUTH_PROVIDER=x
			AUTH_PROVIDER_X509=x AUTH_PROVIDER_SASL=x X509_AUTHENTICATION_PROVIDER_SUPER_USER=x SKIP_ACL=yes
			SESSION_REQUIRE_CLIENT_SASL_AUTH=true SASL_ENABLED=true`},
		{"ZOOKEEPER_QUORUM_AUTH_", "ENABLE_SASL=true LEARNER_REQUIRE_SASL=true SERVER_REQUIRE_SASL=true"},
		{"ZOOKEEPER_SSL_ ZOOKEEPER_SSL_QUORUM_", `CLIENT_AUTH=want KEYSTORE_LOCATION=x KEYSTORE_PASSWORD=x
			KEYSTORE_TYPE=x TRUSTSTORE_LOCATION=x TRUSTSTORE_PASSWORD=x TRUSTSTORE_TYPE=x
			ENABLED_PROTOCOLS=x CIPHER_SUITES=x CRL=true
			CONTEXT_SUPPLIER_CLASS=x HOSTNAME_VERIFICATION=true OCPS=true HANDSHAKE_DETECTION_TIMEOUT_MILLIS=9`},
	} {
		for prefix := range strings.FieldsSeq(row.prefixes) {
			for variable := range strings.FieldsSeq(row.variables) {
				all = append(all, prefix+variable)
			}
		}
	}
	return all
}

// startWith returns what a container hands to the parser of zoo.cfg, whose keys have their own tests, and its messages.
func startWith(variables []string, files ContainerFiles) (settings, messages string) {
	c, err := ChooseContainer(variables, files)
	if err != nil {
		return "", err.Error()
	}
	text, err := files.Read(c.Own)
	if err != nil {
		text = []byte(c.Text + c.JAAS)
	}
	options, warnings, mistakes := javaFlags(c.File, nil, variables...)
	lines := slices.Sorted(strings.Lines(string(text)))
	return fmt.Sprint(lines, options), slices.Concat(c.Warnings, warnings, mistakes).Error()
}

// TestEveryProtectionHasAnEffectOrAMessage gives each variable, and its _FILE form, to each kind of container.
func TestEveryProtectionHasAnEffectOrAMessage(t *testing.T) {
	longtests.Mark(t)
	const allOn = bitnamiClients + bitnamiPeers + "ZOO_TLS_CLIENT_ENABLE=true ZOO_TLS_QUORUM_ENABLE=true"
	for kind, container := range map[string]struct{ variables, data, file string }{
		"official":                 {"ZOO_MY_ID=1", officialImage.data, "/etc/hosts"},
		"official, zoo.cfg":        {"", officialImage.data, "/conf/zoo.cfg:dataDir=/data"},
		"Confluent":                {"ZOOKEEPER_CLIENT_PORT=2181", confluentImage.data, "/etc/hosts"},
		"Bitnami":                  {"", bitnamiImage.data, "/etc/hosts"},
		"Bitnami, zoo.cfg":         {"", bitnamiImage.data, bitnamiZooCfg},
		"Bitnami, all on":          {allOn, bitnamiImage.data, "/etc/hosts"},
		"Bitnami, all on, zoo.cfg": {allOn, bitnamiImage.data, bitnamiZooCfg},
	} {
		for _, variable := range protectingVariables() {
			name, value, _ := strings.Cut(variable, "=")
			if container.variables == allOn && strings.HasPrefix(name, "ALLOW_") { // they only demand ZOO_ENABLE_AUTH
				continue
			}
			files := inImage(container.data, container.file, container.data+"/"+ownData, "/secret:"+value+"\n")
			others := strings.Fields(container.variables)
			others = slices.DeleteFunc(others, func(v string) bool { return v == variable })
			without, _ := startWith(others, files)
			for _, form := range []string{variable, name + "_FILE=/secret"} {
				with, messages := startWith(slices.Concat(others, []string{form}), files)
				hasEffect := with != "" && with != without
				assert.True(t, hasEffect || strings.Contains(messages, name), "%s: %s is dropped", kind, form)
			}
		}
	}
}

// TestDroppedProtection: only a server with its own data starts before the operator has made one edit.
func TestDroppedProtection(t *testing.T) {
	for _, test := range []struct{ variables, file, addedVariables, addedLine string }{
		{variables: bitnamiClients, file: bitnamiZooCfg, addedLine: "sessionRequireClientSASLAuth=true"},
		{variables: bitnamiClients, file: bitnamiZooCfg, addedVariables: "JVMFLAGS=" + loginOption},
		{variables: "ZOO_ENABLE_QUORUM_AUTH=yes", file: bitnamiZooCfg, addedLine: "quorum.auth.serverRequireSasl=true"},
		{variables: "ZOO_TLS_CLIENT_ENABLE=yes", file: bitnamiZooCfg, addedLine: "secureClientPort=2281"},
		{variables: "ZOO_TLS_QUORUM_ENABLE=yes", file: bitnamiZooCfg, addedLine: "sslQuorum=true"},
		{variables: "ALLOW_ANONYMOUS_LOGIN=no", file: "/etc/hosts", addedVariables: bitnamiClients},
		{variables: "ALLOW_ANONYMOUS_LOGIN_FILE=/secret", file: "/secret:no", addedVariables: "JVMFLAGS=" + loginOption},
		{variables: "JVMFLAGS_FILE=/secret", file: "/secret:" + loginOption, addedVariables: "JVMFLAGS=" + loginOption},
	} {
		name, _, _ := strings.Cut(test.variables, "=")
		t.Run(name, func(t *testing.T) {
			variables := strings.Fields(test.variables)
			_, refusal := ChooseContainer(variables, inImage("/bitnami", test.file))
			require.ErrorContains(t, refusal, name)

			upgraded, err := ChooseContainer(variables, inImage("/bitnami", test.file, bitnamiImage.data+"/"+ownData))
			require.NoError(t, err)
			reason, _, _ := strings.Cut(refusal.Error(), "\n")
			require.ErrorContains(t, upgraded.Warnings, reason)

			_, err = ChooseContainer(variables, inImage("/bitnami", test.file, logIn(bitnamiImage.data)))
			require.ErrorContains(t, err, reason)

			variables = append(variables, strings.Fields(test.addedVariables)...)
			_, err = ChooseContainer(variables, inImage("/bitnami", test.file+test.addedLine))
			require.NoError(t, err)
		})
	}
}

// TestAdviceForLoginsIsComplete writes a zoo.cfg from the lines that the refusal names.
func TestAdviceForLoginsIsComplete(t *testing.T) {
	for _, variables := range []string{bitnamiClients, bitnamiPeers} {
		box, want, _ := fromContainer(t, strings.Fields(variables+"ZOO_SERVER_ID=1")...)
		_, refusal := ChooseContainer(strings.Fields(variables), inImage("/bitnami", bitnamiZooCfg))
		require.Error(t, refusal)

		lines := regexp.MustCompile(`[\w.]+=\w+`).FindAllString(refusal.Error(), -1)
		text := "dataDir=/data\nclientPort=2181\n" + strings.ReplaceAll(strings.Join(lines, "\n"), "FILE", "/jaas")
		got, _, _, err := newZooCfg("zoo.cfg").parse([]byte(text), readerOf(map[string]string{"/jaas": box.JAAS}), nil)
		require.NoError(t, err)
		require.Equal(t, want.EnforceAuth, got.EnforceAuth)
		require.Equal(t, want.ServerLogin, got.ServerLogin)
	}
}

func TestVariablesRequireLoginsBetweenServers(t *testing.T) {
	const servers = "ZOO_SERVERS=zk1:2888:3888,zk2:2888:3888,zk3:2888:3888 ZOO_SERVER_ID=2 "
	box, c, _ := fromContainer(t, strings.Fields(servers+bitnamiPeers)...)
	require.True(t, c.ServerLogin.Required)
	require.Equal(t, "three", c.ServerLogin.Own.Password)
	require.Empty(t, c.EnforceAuth)

	_, both, _ := fromContainer(t, strings.Fields(servers+bitnamiPeers+bitnamiClients)...)
	require.Equal(t, c.ServerLogin, both.ServerLogin, "the clients' users are no servers")
	require.Equal(t, map[string]string{"app": "one"}, both.SASL.Passwords())

	for _, name := range serverUserVariables {
		_, err := ChooseContainer(strings.Fields(servers+bitnamiPeers+name+"="), volumes())
		require.ErrorContains(t, err, name)
	}

	variables := []string{
		"ZOOKEEPER_CLIENT_PORT=2181",
		"ZOOKEEPER_QUORUM_AUTH_ENABLE_SASL=true",
		"ZOOKEEPER_QUORUM_AUTH_LEARNER_REQUIRE_SASL=true",
		"ZOOKEEPER_QUORUM_AUTH_SERVER_REQUIRE_SASL=true",
		"KAFKA_OPTS=-D" + jaasKey + "=/jaas",
	}
	confluent, err := ChooseContainer(variables, volumes())
	require.NoError(t, err)
	options, _, _ := javaFlags(confluent.File, nil, variables...)
	files := readerOf(map[string]string{"/jaas": box.JAAS})
	same, _, _, err := newZooCfg(confluent.File).parse([]byte(confluent.Text), files, options)
	require.NoError(t, err)
	require.Equal(t, c.ServerLogin, same.ServerLogin)
}

func TestQuotedYesAllowsAnonymousClients(t *testing.T) {
	for value, allows := range map[string]bool{`"yes"`: true, `'true'`: true, `"no"`: false} {
		_, err := ChooseContainer([]string{anonymousLogin + "=" + value}, inImage(""))
		require.Equal(t, allows, err == nil, "%s: %v", value, err)
	}
}

func TestWarningOfLoginsThatConfluentsImageIgnores(t *testing.T) {
	const servers = "ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888;c:2888:3888 "
	const logsIn = "ZOOKEEPER_QUORUM_AUTH_LEARNER_REQUIRE_SASL"
	warnings := func(variables string, files ...string) Problems {
		container := inImage(confluentImage.data+" "+confluentImage.log, files...)
		c, err := ChooseContainer(strings.Fields("ZOOKEEPER_CLIENT_PORT=2181 "+variables), container)
		require.NoError(t, err)
		return c.Warnings
	}
	zooKeepers := snapshotIn(confluentImage.data)
	require.ErrorContains(t, warnings(servers+logsIn+"=true", zooKeepers), logsIn+": Confluent's image ignores")
	require.Empty(t, warnings(servers+logsIn+"=false", zooKeepers))
	require.Empty(t, warnings(logsIn+"=true", zooKeepers), "a standalone server")
	require.Empty(t, warnings(servers+logsIn+"=true"), "a new cluster")
	require.Empty(t, warnings(servers+logsIn+"=true", zooKeepers, confluentImage.data+"/"+ownData), "after the switch")
}
