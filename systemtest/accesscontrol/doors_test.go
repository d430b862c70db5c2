package accesscontrol_test

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// What a stranger finds at a door.
const (
	doorClosed = "closed"
	doorAbsent = "not served"
	doorTop    = "top-level names"
	doorNames  = "names"
	doorOpen   = "open"
)

// door is a row of the table in docs/design/administration.md.
type door struct {
	name   string
	ports  []int
	try    func(*house) (found string)
	shows  string // what it may show; "" for nothing
	reason string
}

const (
	inMetrics = "As in ZooKeeper, metrics count the traffic of each top-level znode."
	ifListed  = "As in ZooKeeper, they list ephemeral and watched znodes. They are off unless the settings list them."
)

var (
	clientPorts = []int{clientPort, securePort}
	serverPorts = []int{serverPort, leaderPort}

	doors = []door{
		{"client ports, plain and TLS: every operation", clientPorts, (*house).tryOperations, "", ""},
		{"the same: `dump`, `wchc`, `wchp`", clientPorts, func(h *house) string { return h.tryWords(true) }, doorNames, ifListed},
		{"the same: all other four-letter commands", clientPorts, func(h *house) string { return h.tryWords(false) }, doorTop, inMetrics},
		{"admin port: every route of the web page", []int{adminPort}, (*house).tryPage, "", ""},
		{"admin port: every command", []int{adminPort}, (*house).tryCommands, doorTop, inMetrics},
		{"metrics port: metrics and probes", []int{metricsPort}, (*house).tryMetrics, doorTop, inMetrics},
		{"client port: `backup create`", clientPorts, (*house).tryBackup, "", ""},
		{"ports for servers: a server that lists itself", serverPorts, (*house).tryFollowing, "", ""},
	}
)

// TestDoors tries every port and route from another network namespace, and without a login, for each way to configure a server.
// What it finds must be the table in docs/design/administration.md.
func TestDoors(t *testing.T) {
	network.Need(t)
	t.Parallel()
	found := make([][]string, len(ways))
	t.Run("with logins", func(t *testing.T) {
		for i, w := range ways {
			t.Run(w.name, func(t *testing.T) {
				t.Parallel()
				found[i] = startHouse(t, w).tryDoors()
			})
		}
		t.Run("the attempts can succeed", func(t *testing.T) {
			t.Parallel()
			for i, result := range startHouse(t, unprotected).tryDoors() {
				assert.NotContains(t, []string{doorClosed, doorAbsent}, result, doors[i].name)
			}
		})
	})
	require.False(t, t.Failed())

	table := "| Door |"
	for _, w := range ways {
		table += " " + w.name + " |"
	}
	table += " Reason |\n" + strings.Repeat("|---", len(ways)+2) + "|\n"
	for i, d := range doors {
		table += "| " + d.name + " |"
		for j, w := range ways {
			result := found[j][i]
			assert.Contains(t, []string{doorClosed, doorAbsent, d.shows}, result, "%s, %s", w.name, d.name)
			table += " " + result + " |"
		}
		table += strings.TrimRight(" "+d.reason, " ") + " |\n"
	}
	page, err := os.ReadFile("../../docs/design/administration.md")
	require.NoError(t, err)
	require.True(t, strings.Contains(string(page), table+"\n"), "administration.md must have this table:\n%s", table)
}

// tryDoors returns what a stranger finds at each door. It fails the test if the server has a port that no door has.
func (h *house) tryDoors() (found []string) {
	var known []string
	for _, d := range doors {
		before := h.state()
		result := d.try(h)
		if h.state() != before {
			result = doorOpen
		}
		found = append(found, result)
		for _, port := range d.ports {
			known = append(known, fmt.Sprint(port))
		}
		h.fill()
	}
	addresses := listening(h.T, h.server.PID())
	require.NotEmpty(h, addresses)
	for _, address := range addresses {
		_, port, _ := net.SplitHostPort(address)
		assert.Contains(h, known, port)
	}
	return found
}

// judge says what the answers at a door reveal.
func judge(answers ...string) string {
	switch all := strings.Join(answers, "\n"); {
	case strings.Contains(all, houseData), strings.Contains(all, base64.StdEncoding.EncodeToString([]byte(houseData))):
		return doorOpen
	case strings.Contains(all, teamSecret):
		return doorNames
	case strings.Contains(all, topLevelName):
		return doorTop
	}
	return doorClosed
}

func (h *house) dial(port int) net.Conn {
	conn, err := net.Dial("tcp", h.address(port))
	require.NoError(h, err)
	require.NoError(h, conn.SetDeadline(time.Now().Add(time.Minute)))
	if port == securePort {
		return tls.Client(conn, &tls.Config{RootCAs: h.authority, ServerName: h.host})
	}
	return conn
}

func (h *house) tryOperations() string {
	if h.tryOperationsAt(clientPort) == doorOpen {
		return doorOpen
	}
	return h.tryOperationsAt(securePort)
}

// tryOperationsAt claims to be an operator's command, and stops at the first answer that reveals something.
func (h *house) tryOperationsAt(port int) string {
	for _, op := range allOperations() {
		for _, body := range requests(op, []wire.OpCode{wire.OpSetData}, teamNode) {
			c := &rawClient{Conn: h.dial(port)}
			hello := wire.ConnectRequest{TimeoutMs: 4000, Password: make([]byte, wire.PasswordBytes), Operator: true}
			_, err := c.Write(wire.AppendBuffer(nil, hello.Append(nil)))
			require.NoError(h, err)
			_, err = c.frame()
			require.NoError(h, err)
			code, reply := c.ask(op, body)
			_ = c.Close()
			if code == wire.OK && (succeeded(op, reply) || judge(string(reply)) != doorClosed) {
				return doorOpen
			}
			if code == wire.ErrSessionClosedRequireSASLAuth {
				break // before it has read the body
			}
		}
	}
	return doorClosed
}

// tryWords asks either the commands that list znodes, or all others.
func (h *house) tryWords(listing bool) string {
	var answers []string
	for _, question := range questions() {
		if slices.Contains([]string{"dump", "wchc", "wchp"}, question) != listing {
			continue
		}
		for _, port := range clientPorts {
			conn := h.dial(port)
			_, err := io.WriteString(conn, question)
			require.NoError(h, err)
			answer, _ := io.ReadAll(conn) // a refusal may reset the connection
			_ = conn.Close()
			answers = append(answers, string(answer))
		}
	}
	return judge(answers...)
}

// tryRoutes sends each request for several znodes. A route is a method and a path. It tries several routes at once, because
// the server delays refusals.
func (h *house) tryRoutes(port int, routes [][2]string) string {
	require.NotEmpty(h, routes)
	answers, served := make([]string, len(routes)), make([]bool, len(routes))
	var requests sync.WaitGroup
	turns := make(chan struct{}, 4) // fewer than the connections that one host may have
	for i, route := range routes {
		turns <- struct{}{}
		requests.Go(func() {
			defer func() { <-turns }()
			for _, path := range []string{"/", teamNode} {
				status, answer, err := askRoute(h.Context(), route[0], h.address(port)+route[1]+"?streaming=true&version=-1&text=c0nf&path="+path, "")
				assert.NoError(h, err)
				served[i] = served[i] || status != http.StatusNotFound && status != http.StatusMethodNotAllowed
				answers[i] += answer
			}
		})
	}
	requests.Wait()
	if found := judge(answers...); found != doorClosed || slices.Contains(served, true) {
		return found
	}
	return doorAbsent
}

func (h *house) tryPage() string {
	routes := slices.DeleteFunc(pageRoutes(h.T), func(route [2]string) bool { return !strings.HasPrefix(route[1], "/api/") })
	return h.tryRoutes(adminPort, routes)
}

func (h *house) tryCommands() string {
	return h.tryRoutes(adminPort, commandRoutes(h.T, h.address(adminPort)))
}

func (h *house) tryMetrics() string {
	return h.tryRoutes(metricsPort, [][2]string{{"GET", "/metrics"}, {"GET", "/livez"}, {"GET", "/readyz"}})
}

func (h *house) tryBackup() string {
	folder := h.TempDir()
	if _, err := processes.Run("backup", "create", folder, h.address(clientPort)); err != nil {
		require.ErrorContains(h, err, "--auth", "the failure says what to do")
		return doorClosed
	}
	shown, err := processes.Run("backup", "show", folder)
	require.NoError(h, err)
	return judge(shown)
}

// tryFollowing starts a server whose node table has the house's server and itself.
func (h *house) tryFollowing() string {
	dir, ports := h.TempDir(), processes.FreePorts(h, 3)
	table, log := filepath.Join(dir, "nodes"), filepath.Join(dir, "log")
	rows := fmt.Sprintf("%s2 %s %d %d %d\n", h.row(), h.strangerHost, ports[0], ports[1], ports[2])
	require.NoError(h, os.WriteFile(table, []byte(rows), 0o600))
	p, err := process.Start(exec.Command(processes.Binary, "serve", "--id", "2", "--nodes", table, "--data", filepath.Join(dir, "data")), log)
	require.NoError(h, err)
	defer p.Kill()
	var follows bool
	processes.Eventually(h, "the stranger follows, or is refused", func() bool {
		text, _ := os.ReadFile(log)
		follows = strings.Contains(string(text), "serving clients")
		return follows || strings.Contains(string(text), "is not in this server's node table")
	})
	if follows {
		return doorOpen
	}
	return doorClosed
}
