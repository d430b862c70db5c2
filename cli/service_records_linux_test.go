package cli

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

const (
	servicePort = "ZABKEEPER_TEST_SERVICE_PORT"
	serviceName = "_zookeeper._tcp.example.test"
	lateName    = "_late._tcp.example.test" // it is missing for longer than a command without --timeout waits
)

var lateQuestions atomic.Int32

func hasRecord(name string) bool {
	return name == serviceName+"." || name == lateName+"." && lateQuestions.Add(1) > 5
}

// pretendServiceRecord gives a child a DNS server whose only record names a port of localhost.
func pretendServiceRecord() {
	port, err := strconv.ParseUint(os.Getenv(servicePort), 10, 16)
	if err != nil {
		return
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go answerQuestion(far, uint16(port))
		return near, nil
	}}
}

func answerQuestion(c net.Conn, port uint16) {
	defer c.Close()
	request := make([]byte, 1024)
	n, _ := c.Read(request)
	var m dnsmessage.Message
	if n < 2 || m.Unpack(request[2:n]) != nil {
		return
	}
	m.Response, m.Authoritative, m.RCode, m.Additionals = true, true, dnsmessage.RCodeNameError, nil
	if q := m.Questions[0]; q.Type == dnsmessage.TypeSRV && hasRecord(q.Name.String()) {
		m.RCode = dnsmessage.RCodeSuccess
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.SRVResource{Port: port, Target: dnsmessage.MustNewName("localhost.")},
		}}
	}
	reply, _ := m.Pack()
	c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
}

func TestCommandsFindServersByServiceRecords(t *testing.T) {
	at := embedded.Start(t)
	_, port, _ := net.SplitHostPort(at)
	t.Setenv(servicePort, port)
	runAt(t, at, 0, "", "put -p /shop/colour blue")
	for line, want := range map[string]struct {
		status int
		says   string
	}{
		"get --server SERVICE/shop /colour":                                 {0, "blue\n"},
		"cli SERVICE get /shop/colour":                                      {0, "blue\n"},
		"zkCli.sh -server SERVICE/shop get /colour":                         {0, "blue\n"},
		"export SERVICE/shop":                                               {0, `"path":"/colour"`},
		"diff SERVICE/shop " + at + "/shop":                                 {0, ""},
		"put --server SERVICE /other x":                                     {0, ""},
		"status SERVICE":                                                    {0, "localhost:" + port},
		"put --server SERVICE/shop/ /other x":                               {console.StatusUsage, unsetHint},
		"get --server SERVICE:2181 /":                                       {console.StatusUsage, "without a port"},
		"get --server dns-srv://other.example.test /":                       {console.StatusNoServers, "other.example.test: no SRV records"},
		"status dns-srv://other.example.test":                               {console.StatusNoServers, "other.example.test"},
		"lock --server dns-srv://other.example.test /lock -- true":          {125, "no SRV records"},
		"lock --server SERVICE /lock -- printenv ZABKEEPER_SERVERS":         {0, "dns-srv://" + serviceName + "\n"},
		"get --timeout 1m --server dns-srv://" + lateName + " /shop/colour": {0, "blue\n"},
		"status --local SERVICE":                                            {0, "Mode: "},
		"word srvr SERVICE":                                                 {0, "Mode: "},
	} {
		c := startChild(t, "", strings.Fields(strings.ReplaceAll(line, "SERVICE", "dns-srv://"+serviceName))...)
		require.NoError(t, c.input.Close())
		output, err := io.ReadAll(c.output)
		require.NoError(t, err)
		c.Wait()
		said := string(output) + readFile(t, c.errors.Name())
		assert.Equal(t, want.status, c.ProcessState.ExitCode(), "%s: %s", line, said)
		assert.Contains(t, said, want.says, line)
		assert.NotContains(t, said, "warning:", line)
	}
}
