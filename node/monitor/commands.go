package monitor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
)

// field is a field of an object.
type field struct {
	name  string
	value any
}

// object is a JSON object whose fields keep their order.
type object []field

func (o object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, f := range o {
		if i > 0 {
			b.WriteByte(',')
		}
		value, err := json.Marshal(f.value)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "%q:%s", f.name, value)
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// command is a command of ZooKeeper's admin server.
type command struct {
	name, short string
	always      bool // available even while no clients are served
	run         func(m *Monitor, r *http.Request) (object, error)
}

// commands are sorted by name.
var commands = []command{
	{"configuration", "conf config", false, (*Monitor).commandConfiguration},
	{"connection_stat_reset", "crst", false, func(m *Monitor, _ *http.Request) (object, error) {
		m.resetConnectionStats()
		return nil, nil
	}},
	{"connections", "cons", false, func(m *Monitor, _ *http.Request) (object, error) { return m.connectionsJSON(true), nil }},
	{"dirs", "", false, func(m *Monitor, _ *http.Request) (object, error) {
		snapshots, log := m.dirBytes()
		return object{{"datadir_size", snapshots}, {"logdir_size", log}}, nil
	}},
	{"dump", "", false, (*Monitor).commandDump},
	{"environment", "env envi", true, (*Monitor).commandEnvironment},
	{"get_trace_mask", "gtmk", true, func(m *Monitor, _ *http.Request) (object, error) {
		return object{{"tracemask", m.traceMask.Load()}}, nil
	}},
	{"hash", "", false, (*Monitor).commandHash},
	{"initial_configuration", "icfg", false, func(m *Monitor, _ *http.Request) (object, error) {
		return object{{"initial_configuration", strings.Join(m.opt.Conf, "\n") + "\n"}}, nil
	}},
	{"is_read_only", "isro", false, func(m *Monitor, _ *http.Request) (object, error) {
		return object{{"read_only", m.status().Mode == state.ReadOnly}}, nil
	}},
	{"last_snapshot", "lsnp", false, (*Monitor).commandLastSnapshot},
	{"leader", "lead", false, (*Monitor).commandLeader},
	{"monitor", "mntr", true, (*Monitor).commandMonitor},
	{"observer_connection_stat_reset", "orst", false, commandNoOp},
	{"observers", "obsr", false, (*Monitor).commandObservers},
	{"ruok", "", true, (*Monitor).commandRuok},
	{"server_stats", "srvr", false, func(m *Monitor, _ *http.Request) (object, error) { return m.serverStats(), nil }},
	{"set_trace_mask", "stmk", true, (*Monitor).commandSetTraceMask},
	{"stat_reset", "srst", false, func(m *Monitor, _ *http.Request) (object, error) {
		m.resetStats()
		return nil, nil
	}},
	{"stats", "stat", false, func(m *Monitor, _ *http.Request) (object, error) {
		return append(m.serverStats(), m.connectionsJSON(false)...), nil
	}},
	{"system_properties", "sysp", true, (*Monitor).commandEnvironment}, // there are no Java properties
	{"voting_view", "", false, (*Monitor).commandVotingView},
	{"watch_summary", "wchs", false, (*Monitor).commandWatchSummary},
	{"watches", "wchc", false, (*Monitor).commandWatches},
	{"watches_by_path", "wchp", false, (*Monitor).commandWatchesByPath},
	{"zabstate", "", true, (*Monitor).commandZabState},
}

// ListingZnodes are the names of the commands whose responses contain paths of znodes. The caller must check that the
// client may use the tree.
var ListingZnodes = []string{"dump", "watches", "wchc", "watches_by_path", "wchp"}

func commandNoOp(*Monitor, *http.Request) (object, error) { return nil, nil }

func (m *Monitor) commandRuok(*http.Request) (object, error) {
	if err := m.checkSettingsAllowClients(); err != nil {
		return nil, &commandError{http.StatusServiceUnavailable, err.Error()}
	}
	if m.status().Mode == state.Closed {
		return nil, errNotServing
	}
	return nil, nil
}

// AdminCommandHandler is like AdminCommandHandlerFor, but for a caller that knows nothing about the connections on which HTTP requests
// arrive. So the sender of a request gets rights only from its login, and none from its connection.
func (m *Monitor) AdminCommandHandler(path string, trees Trees) http.Handler {
	return m.AdminCommandHandlerFor(path, trees, func(*http.Request) auth.Connection { return auth.Connection{} })
}

// AdminCommandHandlerFor returns a handler for ZooKeeper's admin commands below a path such as /commands. Call it only once. The
// function 'sender' returns what is known about the connection on which a request has arrived.
func (m *Monitor) AdminCommandHandlerFor(path string, trees Trees, sender func(*http.Request) auth.Connection) http.Handler {
	m.trees = trees
	path = strings.TrimRight(path, "/")
	mux := http.NewServeMux()
	var names []string
	for _, c := range commands {
		names = append(names, c.name)
	}
	for _, c := range privilegedCommands {
		names = append(names, c.name)
		for _, name := range []string{c.name, c.short} {
			for _, method := range []string{"GET ", "POST "} {
				mux.HandleFunc(method+path+"/"+name, func(w http.ResponseWriter, r *http.Request) { m.runPrivilegedCommand(&c, sender(r), w, r) })
			}
		}
	}
	slices.Sort(names)
	list := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		for _, name := range names {
			_, _ = fmt.Fprintf(w, "<a href=\"%s/%s\">%s</a>\n<br/>\n", path, name, name)
		}
	}
	mux.HandleFunc("GET "+path, list)
	mux.HandleFunc("GET "+path+"/{$}", list)
	mux.HandleFunc("GET "+path+"/{command}", m.requireListingAccess(sender, m.serveCommand))
	return mux
}

// commandError is an error that sets the HTTP status of the response. Other errors are sent with status 200, as
// ZooKeeper does.
type commandError struct {
	status int
	text   string
}

func (e *commandError) Error() string { return e.text }

func (m *Monitor) serveCommand(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("command")
	i := slices.IndexFunc(commands,
		func(c command) bool { return c.name == name || slices.Contains(strings.Fields(c.short), name) })
	if i < 0 {
		respondJSON(w, http.StatusOK, object{{"command", name}, {"error", "Unknown command: " + name}})
		return
	}
	c := &commands[i]
	var o object
	var err error
	if m.isUnavailableOnStandIn(c.name) {
		err = &commandError{http.StatusServiceUnavailable, ErrStandIn.Error()}
	} else if !c.always && m.status().Mode == state.Closed {
		err = errNotServing
	} else {
		o, err = c.run(m, r)
	}
	writeCommandResult(w, c.name, o, err)
}

var errNotServing = errors.New(strings.TrimSpace(notServing))

// writeCommandResult sends the result of a command.
func writeCommandResult(w http.ResponseWriter, name string, o object, err error) {
	status := http.StatusOK
	if refused, ok := err.(*commandError); ok { //nolint:errorlint // it is never wrapped
		status = refused.status
	}
	var text any // null if there is no error
	if err != nil {
		text = err.Error()
	}
	respondJSON(w, status, append(o, field{"command", name}, field{"error", text}))
}

// keyColon matches a JSON key and its colon. ZooKeeper writes a space before the colon and Go does not, and some health
// checks search for the exact text "error" : null.
var keyColon = regexp.MustCompile(`(?m)^( *"(?:[^"\\]|\\.)*"): `)

func respondJSON(w http.ResponseWriter, status int, o object) {
	text, err := json.MarshalIndent(o, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(keyColon.ReplaceAll(text, []byte("$1 : ")))
}
