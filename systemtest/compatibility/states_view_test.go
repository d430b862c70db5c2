package compatibility

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// view has what programs see, by state and question, such as "leader: mntr" or "no quorum: /commands/ruok".
type view map[string]string

// The answers about settings are compared with their numbers. In statistics ("figures"), only the format of a number is compared.
var (
	settingWords    = strings.Fields("ruok isro conf gtmk")
	settingCommands = strings.Fields("configuration get_trace_mask is_read_only ruok voting_view")
	figureWords     = strings.Fields("srvr stat mntr cons dirs dump envi hash wchs wchc wchp crst srst")
	figureCommands  = strings.Fields(`connections dirs dump environment hash initial_configuration last_snapshot leader monitor observers
		server_stats stats system_properties watch_summary watches watches_by_path zabstate
		connection_stat_reset observer_connection_stat_reset stat_reset`)
)

// mask replaces what differs between two runs of the same program.
type mask struct {
	what *regexp.Regexp
	by   string
}

var settingMasks = []mask{
	{regexp.MustCompile(`3\.\d+\.\d+-.*, built on [^"\n]*`), "VERSION"},
	{regexp.MustCompile(`/\S*/zabkeeper-compatibility\d+`), "DIRECTORY"},
	{regexp.MustCompile(`(?m)(Size=)\d+$`), "${1}N"},
}

var figureMasks = append(slices.Clip(settingMasks),
	mask{regexp.MustCompile(`127\.0\.0\.\d`), "HOST"},
	mask{regexp.MustCompile(`0x[0-9a-f]+`), "HEX"},
	mask{regexp.MustCompile(`-?\b\d+\.\d+(E-?\d+)?\b`), "N.N"},
	mask{regexp.MustCompile(`-?\b\d+\b`), "N"},
	mask{regexp.MustCompile(`_\d+_`), "_N_"},
	mask{regexp.MustCompile(`(?m)^(zxid = )"[0-9a-fN]+"`), "${1}HEX"},
	mask{regexp.MustCompile(`(?m)^((?:host|os|user)\.\w+ ?=).*`), "${1}"},
)

func masked(text string, masks []mask) string {
	for _, m := range masks {
		text = m.what.ReplaceAllString(text, m.by)
	}
	return text
}

func (st *testbed) querySettings(v view, state string, s *Server) {
	st.queryAll(v, state, s, settingWords, settingCommands, settingMasks)
	if st.secure {
		v[state+" with TLS: conf"] = masked(st.wordWithTLS(s, "conf"), settingMasks)
	}
}

func (st *testbed) queryFigures(v view, state string, s *Server) {
	st.queryAll(v, state, s, figureWords, figureCommands, figureMasks)
	if st.secure {
		v[state+" with TLS: srvr"] = masked(st.wordWithTLS(s, "srvr"), figureMasks)
	}
	if *allStates {
		v[state+": zkServer.sh status"] = newScripts(st.T, s.Name, st.config.Jars).run("", "zkServer.sh", "status", s.server.ZooCfg)
	}
}

// silentSessionMs is the timeout of a session that must outlast all queries. It sends no pings, which the figures would show.
const silentSessionMs = 600_000

// queryUnderUse looks at the figures of a server that has a session, an ephemeral znode and a watch.
func (st *testbed) queryUnderUse(v view, state string, s *Server) {
	u := connectFor(st.T, s, silentSessionMs)
	// The parent stays, because zabkeeper drops the series of a deleted top-level znode, and ZooKeeper does not.
	_, code := u.create("/used", "", 0)
	require.Contains(st, []wire.ErrorCode{wire.OK, wire.ErrNodeExists}, code)
	u.mustCreate("/used/owned", "", wire.FlagEphemeral)
	u.read(wire.OpGetData, "/used/owned", true)
	st.queryFigures(v, state, s)
	u.do(wire.OpCloseSession, nil)
}

// queryZnodes adds /zookeeper and its children.
func (st *testbed) queryZnodes(v view, state string, s *Server) {
	u := connect(st.T, s)
	for _, path := range []string{"/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
		data, stat := u.get(path)
		v[state+": "+path] = fmt.Sprintf("%s\nchildren %v\nACL %v\nlengths %d %d\n", data, u.children(path), u.acl(path),
			int(stat.DataLength)-len(data), int(u.stat(path).DataLength)-len(data))
	}
	u.do(wire.OpCloseSession, nil)
}

func (st *testbed) queryAll(v view, state string, s *Server, words, commands []string, masks []mask) {
	for _, command := range commands {
		path := "/commands/" + command
		status, text := overHTTP(st.T, http.MethodGet, st.config.AdminPorts[max(0, s.server.ID-1)], path, "", "")
		v[state+": "+path] = fmt.Sprintf("status %d\n%s", status, sortedLines(masked(flatJSON(text), masks), 0))
	}
	for _, word := range words {
		answer := masked(s.Word(word), masks)
		switch word {
		case "mntr": // only the version and the state have a fixed position
			answer = sortedLines(answer, 2)
		case "stat", "cons", "dump":
			answer = sortedLists(answer)
		}
		v[state+": "+word] = answer
	}
}

// sortedLines sorts the lines of a text after the first ones, and removes repeated lines.
func sortedLines(text string, first int) string {
	lines := slices.Collect(strings.Lines(text))
	slices.Sort(lines[min(first, len(lines)):])
	return strings.Join(slices.Compact(lines), "")
}

// indented matches a list of connections or sessions, whose order is not defined.
var indented = regexp.MustCompile(`(?m)(^[ \t].*\n)+`)

func sortedLists(text string) string {
	return indented.ReplaceAllStringFunc(text, func(list string) string { return sortedLines(list, 0) })
}

// flatJSON returns a line for each value, with its path.
func flatJSON(text string) string {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return "no JSON\n"
	}
	var b strings.Builder
	flatten(&b, "", value)
	return b.String()
}

func flatten(b *strings.Builder, path string, value any) {
	if fields, _ := value.(map[string]any); len(fields) > 0 {
		for name, field := range fields {
			flatten(b, strings.TrimPrefix(path+"/"+name, "/"), field)
		}
	} else if list, _ := value.([]any); len(list) > 0 {
		for _, element := range list {
			flatten(b, path+"[]", element)
		}
	} else {
		text, _ := json.Marshal(value) // it was JSON
		fmt.Fprintf(b, "%s = %s\n", path, text)
	}
}

func (st *testbed) wordWithTLS(s *Server, word string) string {
	file := filepath.Join(st.tls, "own.pem")
	own, err := tls.LoadX509KeyPair(file, file)
	require.NoError(st, err)
	var c *tls.Conn
	processes.Eventually(st, "the port for TLS is open", func() bool {
		c, err = tls.Dial("tcp", fmt.Sprint("127.0.0.1:", st.config.SecurePorts[s.server.ID-1]),
			&tls.Config{Certificates: []tls.Certificate{own}, InsecureSkipVerify: true})
		return err == nil
	})
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(replyTimeout))
	_, _ = io.WriteString(c, word) // after an error, the answer is empty
	answer, _ := io.ReadAll(c)
	return string(answer)
}
