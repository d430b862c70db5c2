package accesscontrol_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The team's znodes have open ACLs. Each has teamSecret as its data, and some have it in their names.
const (
	teamSecret = "c0nfidential"
	teamRoot   = "/teams/a"
	teamNode   = teamRoot + "/node"
	teamLogin  = "bob:pw"
	teamRule   = `["/teams/a"]
write = ["digest:bob:ikIaKsbtGweaHnb/jKn7OHqbunM="]
`
)

// team is a server on which an access rule protects teamRoot.
type team struct {
	*testing.T
	server         *processes.Server
	admin, metrics string
	member         *client.Client
}

// TestOutsider tries every operation, four-letter word and route that the program has, so it also tries those that are added later.
// None may show or change what is inside an access rule, and a trial must report just what the rules refuse.
func TestOutsider(t *testing.T) {
	t.Parallel()
	t.Run("learns nothing", func(t *testing.T) {
		t.Parallel()
		teamA := startTeam(t, teamRule)
		teamA.tryWords()
		teamA.tryRoutes()
		teamA.tryOperations()
	})
	t.Run("is reported by the trial", func(t *testing.T) {
		t.Parallel()
		compareTrial(t)
	})
}

func startTeam(t *testing.T, ruleText string) *team {
	rules := filepath.Join(t.TempDir(), "access.toml")
	require.NoError(t, os.WriteFile(rules, []byte(ruleText), 0o600))
	ports := processes.FreePorts(t, 2)
	teamA := &team{T: t, admin: fmt.Sprint("127.0.0.1:", ports[0]), metrics: fmt.Sprint("127.0.0.1:", ports[1])}
	cluster := processes.NewWith(t, 1, fmt.Sprintf(`access_file = %q
super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
operators = []
four_letter_words = ["*"]
extended_types = true
max_client_connections = 0
http_address = %q
[admin]
address = %q
write = true
snapshot = true
restore = true
`, rules, teamA.metrics, teamA.admin))
	teamA.server = cluster.Servers[0]
	teamA.member = processes.Connect(t, client.Options{Servers: cluster.Addresses(), Digest: &client.Digest{User: "bob", Password: "pw"}})
	processes.Must(t, processes.Binary, "node", "format", "--server", teamA.server.Client, "--auth", "digest:super:test", "3")
	teamA.fill()
	return teamA
}

func (a *team) must(_ any, err error) {
	a.Helper()
	require.NoError(a, err)
}

// fill creates the team's znodes, or creates them again.
func (a *team) fill() {
	super := a.dial(superLogin)
	defer super.Close()
	super.ask(wire.OpDeleteRecursive, slices.Concat(text("/teams"), number(-1), number(0)))
	a.must(a.member.Create(a.Context(), "/teams", nil, client.CreateOptions{}))
	for _, path := range []string{teamRoot, teamNode, teamRoot + "/" + teamSecret} {
		a.must(a.member.Create(a.Context(), path, []byte(teamSecret), client.CreateOptions{}))
	}
	a.must(a.member.Create(a.Context(), teamRoot+"/ephemeral-"+teamSecret, []byte(teamSecret), client.CreateOptions{Mode: client.ModeEphemeral}))
}

// state returns the Stats of the team's znodes and the version of their parent's ACL.
func state(member *rawClient) string {
	_, root := member.ask(wire.OpExists, slices.Concat(text(teamRoot), no))
	_, node := member.ask(wire.OpExists, slices.Concat(text(teamNode), no))
	_, reply := member.ask(wire.OpExists, slices.Concat(text("/teams"), no))
	var parent wire.Stat
	r := wire.NewReader(reply)
	parent.Decode(&r)
	return fmt.Sprintf("%x %x %d", root, node, parent.Aversion)
}

// questions returns every four-letter word, also as an operator would send it.
func questions() (all []string) {
	const letters = 26
	for i := range letters * letters * letters * letters {
		var b [4]byte
		for at, rest := 0, i; at < len(b); at, rest = at+1, rest/letters {
			b[at] = 'a' + byte(rest%letters)
		}
		word, exists := wire.FourLetterWord(b)
		if !exists {
			continue
		}
		if word == "stmk" || word == "oper" { // they wait for more
			all = append(all, word+" nothing\n")
		} else {
			all = append(all, word, "oper "+word+"\n")
		}
	}
	return all
}

func (a *team) tryWords() {
	watcher := a.dial(teamLogin)
	defer watcher.Close()
	watcher.ask(wire.OpGetData, slices.Concat(text(teamRoot+"/"+teamSecret), yes))
	for _, question := range questions() {
		if answer := a.server.Word(question); answer == "" && !strings.Contains(question, "hash") || strings.Contains(answer, teamSecret) {
			a.Errorf("%q is answered with %q", question, answer)
		}
	}
}

var (
	pageRoute   = regexp.MustCompile(`HandleFunc\("([A-Z]+) (/[^"]*)"`)
	commandLink = regexp.MustCompile(`href="([^"]+)"`)
)

// pageRoutes returns the method and path of every route of the web page.
func pageRoutes(t *testing.T) (routes [][2]string) {
	for _, m := range pageRoute.FindAllStringSubmatch(readText(t, "../../server/page/handler.go"), -1) {
		routes = append(routes, [2]string{m[1], m[2]})
	}
	return routes
}

// commandRoutes returns the method and path of every admin command.
func commandRoutes(t *testing.T, admin string) (routes [][2]string) {
	_, list, err := askRoute(t.Context(), "GET", admin+"/commands", "")
	require.NoError(t, err)
	for _, m := range commandLink.FindAllStringSubmatch(list, -1) {
		routes = append(routes, [2]string{"GET", m[1]}, [2]string{"POST", m[1]})
	}
	require.NotEmpty(t, routes)
	for _, name := range monitor.ListingZnodes {
		routes = append(routes, [2]string{"GET", "/commands/" + name})
	}
	return routes
}

// routes returns the method and URL of every route.
func (a *team) routes() (routes [][2]string) {
	for _, route := range slices.Concat(pageRoutes(a.T), commandRoutes(a.T, a.admin)) {
		routes = append(routes, [2]string{route[0], a.admin + route[1]})
	}
	routes = append(routes, [2]string{"GET", a.metrics + "/metrics"})
	if len(routes) < 70 {
		a.Fatalf("only %d routes were found", len(routes))
	}
	return routes
}

func (a *team) tryRoutes() {
	member := a.dial(teamLogin)
	defer member.Close()
	member.ask(wire.OpGetData, slices.Concat(text(teamRoot+"/"+teamSecret), yes))
	before := state(member)
	for _, name := range monitor.ListingZnodes {
		if !strings.Contains(a.request("GET", a.admin+"/commands/"+name, "digest "+superLogin), teamSecret) {
			a.Errorf("%s shows the super user no names", name)
		}
	}
	for _, route := range a.routes() {
		for _, path := range []string{"/", "/teams", teamRoot, teamNode} {
			for _, login := range []string{"", "digest eve:pw"} {
				url := route[1] + "?streaming=true&version=-1&text=c0nf&path=" + path
				if answer := a.request(route[0], url, login); strings.Contains(answer, teamSecret) {
					a.Errorf("%s %s answers %.300q", route[0], url, answer)
				}
			}
		}
	}
	if state(member) != before {
		a.Error("a route has changed the team's znodes")
	}
}

func (a *team) request(method, url, login string) string {
	_, body, err := askRoute(a.Context(), method, url, login)
	a.must(nil, err)
	return body
}

func askRoute(ctx context.Context, method, url, login string) (status int, body string, err error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader("{}"))
	if err != nil {
		return 0, "", err
	}
	r.Close = true // the server may close an idle connection at any time
	if login != "" {
		r.Header.Set("Authorization", login)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text), err
}

func text(s string) []byte  { return wire.AppendString(nil, s) }
func number(n int32) []byte { return wire.AppendInt(nil, n) }
func long(n int64) []byte   { return wire.AppendLong(nil, n) }

var yes, no = []byte{1}, []byte{0}

// requestBodies returns the bodies of all kinds of requests about a path. Most operations find most of them malformed.
func requestBodies(path string) [][]byte {
	acl := wire.NewACLs(wire.WorldAnyone(wire.PermAll)).Append(nil)
	var all [][]byte
	for _, rest := range [][]byte{
		slices.Concat(yes, no, yes, yes),                   // reads, with a watch, Stats and data
		number(int32(wire.WatchRecursive)),                 // addWatch
		slices.Concat(number(-1), number(0)),               // deletes, and check
		slices.Concat(text("new"), number(-1)),             // setData
		slices.Concat(acl, number(-1)),                     // setACL
		slices.Concat(text(""), acl, number(0), long(-1)),  // creates
		slices.Concat(text(""), acl, number(5), long(1e6)), // with a TTL
		bytes.Repeat([]byte{0xff}, 4+wire.StatBytes),       // checkStat
		slices.Concat(text(""), text(""), number(0), number(wire.PageStats)),
	} {
		all = append(all, slices.Concat(text(path), rest))
	}
	return all
}

// withoutZnodeAccess are the operations that show and change no znode of a team even for its members.
var withoutZnodeAccess = []wire.OpCode{wire.OpPing, wire.OpSync, wire.OpAuth, wire.OpSASL, wire.OpWhoAmI, wire.OpSetReplyLimit,
	wire.OpCloseSession,
	wire.OpCheckWatches, wire.OpRemoveWatches, wire.OpGetEphemerals, wire.OpReconfig, wire.OpMirror, wire.OpCopy}

// requests returns bodies for an operation. Those that contain other operations get each of them.
func requests(op wire.OpCode, operations []wire.OpCode, path string) (all [][]byte) {
	if op == wire.OpSetWatches || op == wire.OpSetWatches2 {
		paths := slices.Concat(number(1), text(path))
		return [][]byte{slices.Concat(long(0), paths, paths, paths, paths, paths)}
	}
	if op != wire.OpMulti && op != wire.OpMultiRead && op != wire.OpLinearizable {
		return requestBodies(path)
	}
	for _, inner := range operations {
		for _, record := range requestBodies(path) {
			if op == wire.OpLinearizable {
				all = append(all, slices.Concat(number(int32(inner)), record))
				continue
			}
			// A step must end where its record does.
			for _, cut := range []int{0, 2, 3, 4, 8} {
				step := slices.Concat(wire.MultiHeader{Type: inner, Err: -1}.Append(nil), record[:len(record)-cut])
				all = append(all, wire.AppendMultiEnd(step))
			}
		}
	}
	return all
}

func allOperations() (operations []wire.OpCode) {
	for op := wire.OpCode(-100); op < 10_000; op++ {
		if op.String() != fmt.Sprint("op", int32(op)) {
			operations = append(operations, op)
		}
	}
	return operations
}

func (a *team) tryOperations() {
	operations := allOperations()
	for _, op := range operations {
		if op.Class() == wire.ClassUnknown {
			continue // it ends the connection, unless it is a step
		}
		if found := a.try(op, operations, "eve:pw"); found != "" {
			a.Errorf("%s by an outsider: %s", op, found)
		}
		if !slices.Contains(withoutZnodeAccess, op) && a.try(op, operations, teamLogin) == "" {
			a.Errorf("%s does nothing for a member either; add its record to this test", op)
		}
		a.fill()
	}
}

// try sends an operation in all forms until it has shown or changed something inside the rule, and says what that was.
func (a *team) try(op wire.OpCode, operations []wire.OpCode, login string) (found string) {
	member, c := a.dial(teamLogin), a.dial(login)
	defer func() { c.Close() }()
	before := state(member)
	member.Close()
	for _, path := range []string{teamNode, teamRoot, teamRoot + "/new", "/teams"} {
		for _, body := range requests(op, operations, path) {
			code, reply := c.ask(op, body)
			switch {
			case code == wire.ErrConnectionLoss:
				c.Close()
				c = a.dial(login)
			case bytes.Contains(reply, []byte(teamSecret)):
				return fmt.Sprintf("%q is answered with %q", body, reply)
			case path != "/teams" && code == wire.OK && succeeded(op, reply):
				return fmt.Sprintf("%q succeeds", body)
			}
		}
	}
	member = a.dial(teamLogin) // on a busy machine, the first session would have expired by now
	defer member.Close()
	if state(member) != before {
		return "the znodes have changed"
	}
	member.ask(wire.OpSetData, slices.Concat(text(teamNode), text(teamSecret), number(-1)))
	c.ask(wire.OpPing, nil)
	if i := slices.IndexFunc(c.events, func(path string) bool { return strings.HasPrefix(path, teamRoot) }); i >= 0 {
		return "there was an event for " + c.events[i]
	}
	return ""
}

// succeeded reports whether a reply without an error in its header shows that the operation was carried out on a znode.
func succeeded(op wire.OpCode, reply []byte) bool {
	if op == wire.OpMulti || op == wire.OpMultiRead {
		return !bytes.HasPrefix(reply, number(int32(wire.OpError)))
	}
	return op.Class() != wire.ClassWatch && op != wire.OpLinearizable && !slices.Contains(withoutZnodeAccess, op)
}

// rawClient sends any bytes as a request.
type rawClient struct {
	net.Conn
	events []string // their paths
}

func (a *team) dial(login string) *rawClient {
	conn, err := net.Dial("tcp", a.server.Client)
	a.must(nil, err)
	a.must(nil, conn.SetDeadline(time.Now().Add(5*time.Minute)))
	c := &rawClient{Conn: conn}
	a.must(c.Write(wire.AppendBuffer(nil, (&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)}).Append(nil))))
	a.must(c.frame())
	if code, _ := c.ask(wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte(login)}).Append(nil)); code != wire.OK {
		a.Fatalf("the login has failed: %v", code)
	}
	return c
}

func (c *rawClient) frame() ([]byte, error) {
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err := io.ReadFull(c, b)
	return b, err
}

// ask returns the code and the body of the reply, or ErrConnectionLoss.
func (c *rawClient) ask(op wire.OpCode, body []byte) (wire.ErrorCode, []byte) {
	if _, err := c.Write(wire.AppendBuffer(nil, append(wire.RequestHeader{Xid: 1, Op: op}.Append(nil), body...))); err != nil {
		return wire.ErrConnectionLoss, nil
	}
	for {
		frame, err := c.frame()
		if err != nil {
			return wire.ErrConnectionLoss, nil
		}
		var h wire.ReplyHeader
		r := wire.NewReader(frame)
		if h.Decode(&r); h.Xid != wire.XidEvent {
			return h.Err, r.Rest()
		}
		r.Long() // the event's type and state
		c.events = append(c.events, string(r.Buffer()))
	}
}
