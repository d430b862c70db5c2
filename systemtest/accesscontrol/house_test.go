package accesscontrol_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/containers"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	clientPort  = 2181
	securePort  = 2281
	leaderPort  = 2888
	serverPort  = 3888
	metricsPort = 7000
	adminPort   = 8080

	topLevelName = "t0plevel"
	houseData    = "pr1vate data"
)

// These settings switch on every port and command. Those for logins come first.
const (
	tomlLogins = "enforce_auth = [\"sasl\"]\n"
	tomlBasics = "nodes = \"nodes.txt\"\ndata = \"/data/zabkeeper\"\nhttp_address = \":7000\"\n"
	tomlPorts  = `four_letter_words = ["*"]
sasl.users.app = "pw"
tls = {address = ":2281", certificate = "/server.pem", clients = "none"}
admin = {address = ":8080", write = true, snapshot = true, restore = true}
`
	zooCfgLines = `sessionRequireClientSASLAuth=true java.security.auth.login.config=/jaas.conf
secureClientPort=2281 serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=/server.pem ssl.clientAuth=none
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider`
)

// way is a way to configure a server. Its function writes the files, and returns the program's arguments.
type way struct {
	name      string
	configure func(*house) []string
}

var ways = []way{
	{"TOML", func(h *house) []string { return h.withTOML(tomlLogins + tomlBasics + tomlPorts) }},
	{"`zoo.cfg`", func(h *house) []string {
		own := "dataDir=/data initLimit=10 syncLimit=5 standaloneEnabled=false admin.enableServer=true 4lw.commands.whitelist=* " + h.line()
		h.write("zoo.cfg", strings.Join(strings.Fields(own+" "+zooCfgLines), "\n"))
		h.write("data/myid", "1")
		return []string{"serve", "--zoocfg", "/zoo.cfg"}
	}},
	{"Container", func(h *house) []string {
		h.server.Environment = []string{"ZOO_MY_ID=1", "ZOO_SERVERS=" + h.line(), "ZOO_STANDALONE_ENABLED=false", "ZOO_ADMINSERVER_ENABLED=true",
			"ZOO_4LW_COMMANDS_WHITELIST=*", "ZOO_CFG_EXTRA=" + strings.ReplaceAll(zooCfgLines, "\n", " ")}
		return []string{"container"}
	}},
	{"Chart", func(h *house) []string {
		h.startKubernetesAPI()
		return h.withTOML(chartSettings(h.T) + tomlLogins + tomlPorts)
	}},
}

var unprotected = way{configure: func(h *house) []string {
	return h.withTOML("join_without_token = true\noperators = ['" + h.strangerHost + "']\n" + tomlBasics + tomlPorts)
}}

// house is a server in a network namespace of its own, with znodes whose ACLs are open.
type house struct {
	*testing.T
	server             *containers.Container
	host, strangerHost string
	certificate        tls.Certificate // valid for both hosts
	authority          *x509.CertPool
	authorityPEM       string
	owner              *client.Client
}

func startHouse(t *testing.T, w way) *house {
	namespaces := network.NewNamespaces(t, 1, false)
	h := &house{T: t, host: namespaces.Specs()[0].Host, strangerHost: namespaces.ClientHost()}
	h.server = containers.New(t, filepath.Join(t.TempDir(), "root"), "zabkeeper-0", "127.0.0.1 localhost\n")
	h.server.Enter = namespaces.Enter(1)
	h.makeCertificate()
	h.write("jaas.conf", `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="pw"; };`)
	h.server.Start(append([]string{"/usr/bin/zabkeeper"}, w.configure(h)...)...)
	processes.Eventually(t, "the server serves", func() bool { return h.server.Ended() || processes.Status(h.address(clientPort), "Mode") != "" })
	require.False(t, h.server.Ended())
	h.owner = processes.Connect(t, client.Options{Servers: []string{h.address(clientPort)}, SASL: &client.SASL{User: "app", Password: "pw"}})
	h.fill()
	return h
}

func (h *house) address(port int) string { return net.JoinHostPort(h.host, fmt.Sprint(port)) }

func (h *house) row() string {
	return fmt.Sprintf("1 %s %d %d %d\n", h.host, serverPort, leaderPort, clientPort)
}

func (h *house) line() string {
	return fmt.Sprintf("server.1=%s:%d:%d;%d", h.host, leaderPort, serverPort, clientPort)
}

func (h *house) write(name, text string) { h.server.Write(name, []byte(text), 0o644) }

func (h *house) withTOML(settings string) []string {
	h.write("etc/zabkeeper/nodes.txt", h.row())
	h.write("etc/zabkeeper/server.toml", settings)
	return []string{"serve", "--id", "1", "--config", "/etc/zabkeeper/server.toml"}
}

func readText(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

func (h *house) makeCertificate() {
	dir := filepath.Join(h.TempDir(), "tls")
	processes.Must(h, processes.Binary, "cert", "--dir", dir, "--host", h.host+","+h.strangerHost)
	own := readText(h.T, filepath.Join(dir, "server-1.pem"))
	h.write("server.pem", own)
	var err error
	h.certificate, err = tls.X509KeyPair([]byte(own), []byte(own))
	require.NoError(h, err)
	h.authority, h.authorityPEM = x509.NewCertPool(), readText(h.T, filepath.Join(dir, "ca.pem"))
	require.True(h, h.authority.AppendCertsFromPEM([]byte(h.authorityPEM)))
}

// chartSettings returns the chart's own settings, from the manifests that are generated from it.
func chartSettings(t *testing.T) string {
	_, rest, found := strings.Cut(readText(t, "../../packaging/kubernetes/zabkeeper.yaml"), "server.toml: |\n")
	require.True(t, found)
	settings, _, _ := strings.Cut(rest, "---")
	return settings
}

// startKubernetesAPI answers for a StatefulSet with one replica, and for a secret that has a token.
func (h *house) startKubernetesAPI() {
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"spec": {"replicas": 1}, "data": {"token": "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="}}`)
	}))
	_ = api.Listener.Close()
	var err error
	api.Listener, err = net.Listen("tcp", h.strangerHost+":0")
	require.NoError(h, err)
	api.TLS = &tls.Config{Certificates: []tls.Certificate{h.certificate}}
	api.StartTLS()
	h.Cleanup(api.Close)
	_, port, _ := net.SplitHostPort(api.Listener.Addr().String())
	h.server.Environment = []string{"KUBERNETES_SERVICE_HOST=" + h.strangerHost, "KUBERNETES_SERVICE_PORT=" + port}
	for name, text := range map[string]string{"ca.crt": h.authorityPEM, "namespace": "default", "token": "of-the-pods"} {
		h.write("var/run/secrets/kubernetes.io/serviceaccount/"+name, text)
	}
}

// fill creates the znodes that are missing, and watches them, because some commands list watches.
func (h *house) fill() {
	for _, path := range []string{"/" + topLevelName, "/teams", teamRoot, teamNode, teamRoot + "/" + teamSecret} {
		_, exists, _, err := h.owner.ExistsW(h.Context(), path)
		require.NoError(h, err)
		if !exists {
			_, err = h.owner.Create(h.Context(), path, []byte(houseData), client.CreateOptions{})
			require.NoError(h, err)
		}
		_, _, _, err = h.owner.GetW(h.Context(), path)
		require.NoError(h, err)
	}
}

// state returns the Stats of the znodes that the stranger tries to change.
func (h *house) state() (all string) {
	for _, path := range []string{"/", "/teams", teamRoot, teamNode} {
		stat, _, err := h.owner.Exists(h.Context(), path)
		require.NoError(h, err)
		all += fmt.Sprintln(stat)
	}
	return all
}
