package runtimes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// healthChecks have the forms that compose files and charts use.
var healthChecks = []string{
	"nc -z localhost 2181",
	"echo ruok | nc -w 2 localhost 2181 | grep imok",
	"echo ruok | timeout 9 nc -w 9 -q 1 localhost 2181 | grep imok",
	"echo srvr | nc localhost 2181 | grep Mode",
	"exec 3<>/dev/tcp/127.0.0.1/2181 && echo ruok >&3 && grep imok <&3",
	"curl -fsS http://localhost:8080/commands/ruok",
	"wget -q -O - http://localhost:8080/commands/stat",
	"wget -q --spider http://localhost:8080/commands/ruok",
	"zabkeeper container status",
	"zkServer.sh status",
	"bash ./bin/zkServer.sh status",
	"/apache-zookeeper-3.8.4-bin/bin/zkServer.sh status",
	"/apache-zookeeper-*/bin/zkServer.sh status",
	"/opt/bitnami/zookeeper/bin/zkServer.sh status",
	"/opt/bitnami/scripts/zookeeper/healthcheck.sh",
	"zkCli.sh -server localhost:2181 ls /",
	"zookeeper-shell localhost:2181 ls /",
	"cub zk-ready localhost:2181 3",
	"zookeeper-ready 2181",
	"zookeeper-metrics 2181 | grep zk_version",
}

// inShell runs commands as an engine runs a health check that is written as a string.
func (e engine) inShell(container, commands string) (string, error) {
	e.write("commands", commands)
	return e.try("docker exec " + container + ` /bin/sh -c "$(<commands)"`)
}

// TestContainerHealthChecks starts the image with a shell in the place of each of ZooKeeper's, with a read-only root.
func TestContainerHealthChecks(t *testing.T) {
	const words = " -e ZOO_4LW_COMMANDS_WHITELIST=ruok,mntr "
	for name, arguments := range map[string]string{
		"official": words + shellImage,
		"any user": "--user 4711:4711 --cap-drop ALL" + words + shellImage + " zkServer.sh start-foreground /conf/zoo.cfg",
		"bitnami":  "--user 1001 -v /bitnami/zookeeper -e ALLOW_ANONYMOUS_LOGIN=yes" + words + shellImage + " /run.sh",
		"confluent": "--user appuser -v /var/lib/zookeeper -e ZOOKEEPER_CLIENT_PORT=2181 " +
			"-e KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=ruok,mntr " + shellImage + " sh -c 'true && /etc/confluent/docker/run'",
		"tutorial": "--user 1000 -v /var/lib/zookeeper --hostname zk-0 -e ZOO_ADMINSERVER_ENABLED=true " + shellImage + " sh -c start-zookeeper",
		"own zoo.cfg": "-v /conf -v /srv " + shellImage + ` sh -c 'printf "%s\n" dataDir=/srv clientPort=2181 admin.enableServer=true ` +
			`4lw.commands.whitelist=ruok,mntr >/conf/zoo.cfg && zkServer.sh start-foreground'`,
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(t)
			container := e.start("docker run -d --read-only " + arguments)
			e.run("docker exec " + container + " cub zk-ready localhost:2181 60")
			for _, check := range healthChecks {
				_, err := e.inShell(container, check)
				assert.NoError(t, err, check)
			}
			e.stop(container)
		})
	}
}

// TestContainerKeepsItsTreeOffTheAdminPort: ZooKeeper's admin server shows no data, so files publish that port without a thought.
func TestContainerKeepsItsTreeOffTheAdminPort(t *testing.T) {
	e := newEngine(t)
	for flags, want := range map[string]string{"": "404", "-e ZOO_ADMINSERVER_ENABLED=true ": "404", "-e ZABKEEPER_ADMIN=:8080 ": "200"} {
		container := e.start("docker run -d " + flags + shellImage + " gosu zookeeper zkServer.sh start-foreground")
		e.run("docker exec " + container + " cub zk-ready localhost:2181 60")
		const ask = " curl -s -o /dev/null -w '%{http_code}' -H 'X-Zabkeeper: 1' 'localhost:8080/api/node?path=/'"
		require.Equal(t, want, e.run("docker exec "+container+ask), flags)
		e.stop(container)
	}
}

func TestContainerHealthChecksFailWithoutAServer(t *testing.T) {
	e := newEngine(t)
	container := e.start("docker run -d --stop-signal KILL " + shellImage + " sleep 600")
	for _, check := range healthChecks {
		_, err := e.inShell(container, check)
		assert.Error(t, err, check)
	}
}

// TestContainerKeytool converts certificates as charts do, and starts a server with the result.
func TestContainerKeytool(t *testing.T) {
	e := newEngine(t)
	container := e.start("docker run -d --stop-signal KILL --user 1001 --workdir /tmp " + shellImage + " sleep 600")
	const (
		importKey = "keytool -importkeystore -srcstorepass source -deststorepass secret -destkeystore key.jks "
		trust     = "keytool -import -noprompt -storepass secret -keystore trust.jks "
	)
	ask := func(name string) string {
		return "echo srvr | openssl s_client -quiet -connect localhost:3181 -cert " + name + ".crt -key " + name + ".key | grep Mode"
	}
	for _, step := range []struct{ commands, refusal string }{
		{commands: `for name in a b c; do
			openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=localhost/O=$name -addext subjectAltName=IP:127.0.0.1,IP:::1 -keyout $name.key -out $name.crt &&
			openssl pkcs12 -export -in $name.crt -inkey $name.key -passout pass:source -out $name.p12
		done`},
		{commands: importKey + "-srckeystore a.p12"},
		{commands: importKey + "-srckeystore a.p12"},
		{importKey + "-srckeystore b.p12", "adding a key is not supported"},
		{importKey + "-srckeystore a.p12 -srcstorepass wrong", "cannot read a.p12"},
		{importKey + "-srckeystore a.p12 -deststoretype JKS", "JKS is not supported"},
		{importKey + "-srckeystore a.p12 -srcalias a", "-srcalias is not supported"},
		{commands: trust + "-file a.crt"},
		{commands: trust + "-file a.crt"},
		{trust + "-file b.crt", "another certificate with the alias mykey"},
		{commands: "cat b.crt c.crt >both.crt && " + trust + "-file both.crt -alias second"},
		{trust + "-file a.key -alias key", "cannot read a certificate"},
		{trust + "-file a.crt -keystore key.jks", "cannot add a certificate"},
		{"keytool -list -keystore trust.jks", "has no Java"},
		{commands: `ZOO_TLS_CLIENT_ENABLE=true ZOO_TLS_CLIENT_KEYSTORE_FILE=/tmp/key.jks ZOO_TLS_CLIENT_KEYSTORE_PASSWORD=secret \
			ZOO_TLS_CLIENT_TRUSTSTORE_FILE=/tmp/trust.jks ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD=secret /run.sh &>/proc/1/fd/1 &
			cub zk-ready localhost:2181 60`},
		{commands: ask("a")},
		{commands: ask("b")},
		{ask("c"), "alert"},
	} {
		_, err := e.inShell(container, step.commands)
		if step.refusal == "" {
			require.NoError(t, err, step.commands)
		} else {
			require.ErrorContains(t, err, step.refusal, step.commands)
		}
	}
}
