package applications

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const broker = `broker.id=%d
listeners=PLAINTEXT://127.0.0.1:%d
zookeeper.connect=%s/kafka
zookeeper.connection.timeout.ms=120000
log.dirs=%s
min.insync.replicas=2
`

// secureBroker has the settings of a broker in addition, if ZooKeeper demands a certificate and a login.
const secureBroker = `zookeeper.ssl.client.enable=true
zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
zookeeper.ssl.keystore.location=%[1]s/own.pem
zookeeper.ssl.truststore.location=%[1]s/ca.pem
zookeeper.set.acl=true
`

func startKafka(t *testing.T, jars, servers string) work { return startBrokers(t, jars, servers, "") }

func startSecureKafka(t *testing.T, jars, servers string) work {
	return startBrokers(t, jars, servers, fmt.Sprintf(secureBroker, credentialsDir),
		"-Djava.security.auth.login.config="+credentialsDir+"/jaas.conf")
}

// startBrokers starts three brokers that need ZooKeeper.
func startBrokers(t *testing.T, jars, servers, settings string, flags ...string) work {
	t.Helper()
	var addresses []string
	for i, port := range processes.FreePorts(t, 3) {
		file := write(t, "server.properties", fmt.Sprintf(broker, i, port, servers, t.TempDir())+settings)
		startJava(t, jars, append(flags, "kafka.Kafka", file)...)
		addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return startWork(t, jars, "KafkaWork", strings.Join(addresses, ","))
}
