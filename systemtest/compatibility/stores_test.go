package compatibility

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// makeStores makes certificates and stores with the tools that operators use.
const makeStores = `
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
authority() { openssl req -x509 $key -keyout $1.key -out $1.crt -subj /CN=$1 -days 9 $2; }
authority ca; authority other; authority negative "-set_serial -5"
leaf() {
  openssl req $key -keyout $1.key -subj /CN=server | openssl x509 -req -CA ca.crt -CAkey ca.key -days 9 -extfile <(printf "$2") -out $1.crt $3
  cat $1.key $1.crt >$1.pem
}
leaf name subjectAltName=DNS:localhost
leaf address subjectAltName=IP:127.0.0.1
leaf elsewhere subjectAltName=DNS:elsewhere.invalid
leaf sha1 subjectAltName=DNS:localhost -sha1
leaf server 'subjectAltName=DNS:localhost\nextendedKeyUsage=serverAuth'
leaf client 'subjectAltName=DNS:localhost\nextendedKeyUsage=clientAuth'
cat negative.crt ca.crt >negative.pem
{ printf -- '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'; cat ca.crt; } >damaged.pem
{ openssl pkcs8 -topk8 -in name.key -passout pass:secret1; cat name.crt; } >aes.pem
{ openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in name.key -passout pass:secret1; cat name.crt; } >des.pem
{ openssl pkcs8 -topk8 -in name.key -passout pass:another; cat name.crt; } >password.pem
for n in address name; do
  openssl pkcs12 -export -in $n.pem -certfile ca.crt -name $n -out $n.p12 -passout pass:secret1
done
cp name.p12 two.p12
keytool -J-XX:TieredStopAtLevel=1 -importkeystore -srckeystore address.p12 -srcstorepass secret1 -destkeystore two.p12 -deststorepass secret1
`

// TestCheckTriesCertificates: 'config check' accepts the files with which servers form a cluster, and names the cause for the others.
func TestCheckTriesCertificates(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "openssl")
	processes.NeedProgram(t, "keytool")
	dir := t.TempDir()
	script := exec.Command("bash", "-ec", makeStores)
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, test := range []struct{ host, own, trusted, mistake, warning string }{
		{host: "localhost", own: "address.pem", trusted: "negative.pem"},
		{host: "127.0.0.1", own: "name.pem", trusted: "damaged.pem", warning: "is left out"},
		{host: "localhost", own: "aes.pem", trusted: "ca.crt"},
		{host: "localhost", own: "des.pem", trusted: "ca.crt"},
		{host: "localhost", own: "two.p12", trusted: "ca.crt"},
		{host: "localhost", own: "password.pem", trusted: "ca.crt", mistake: "password is missing or wrong"},
		{host: "localhost", own: "elsewhere.pem", trusted: "ca.crt", mistake: "elsewhere.invalid, not localhost"},
		{host: "localhost", own: "name.pem", trusted: "other.crt", mistake: "not signed by one of the trusted"},
		{host: "localhost", own: "sha1.pem", trusted: "ca.crt", mistake: "SHA-1"},
		{host: "localhost", own: "server.pem", trusted: "ca.crt", mistake: "connecting to other servers: its extended key usage"},
		{host: "localhost", own: "client.pem", trusted: "ca.crt", mistake: "accepting connections: its extended key usage"},
	} {
		t.Run(test.own+"/"+test.trusted, func(t *testing.T) {
			i := &installation{t, t.TempDir()}
			ports := processes.FreePorts(t, 6)
			var files []string
			for n := range 2 {
				i.write(fmt.Sprint(n, "/myid"), fmt.Sprint(n+1))
				files = append(files, i.write(fmt.Sprint(n, ".cfg"), fmt.Sprintf("dataDir=%s/%d\nclientPort=%d\nclientPortAddress=127.0.0.1\n", i.dir, n, ports[n])+
					fmt.Sprintf("server.1=%s:%d:%d\nserver.2=%[1]s:%[4]d:%[5]d\n", test.host, ports[2], ports[3], ports[4], ports[5])+
					fmt.Sprintf("sslQuorum=true\nssl.quorum.keyStore.location=%s/%s\nssl.quorum.keyStore.password=secret1\n", dir, test.own)+
					fmt.Sprintf("ssl.quorum.trustStore.location=%s/%s\n", dir, test.trusted)))
			}
			out, err := exec.Command(processes.Binary, "config", "check", "--zoocfg", files[0]).CombinedOutput()
			if (err == nil) != (test.mistake == "") || !strings.Contains(string(out), test.mistake+test.warning) {
				t.Fatalf("got %v, %s", err, out)
			}
			if test.mistake != "" {
				return
			}
			i.serveZooCfg(files[0])
			i.serveZooCfg(files[1])
			processes.Eventually(t, "the cluster serves", func() bool { return processes.Status(fmt.Sprint("127.0.0.1:", ports[0]), "Mode") != "" })
		})
	}
}
