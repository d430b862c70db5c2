package monitor

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// privilegedCommand is an admin command that only administrators may use; see clients.Service.AuthorizeAdminOrRootOwner. The other admin
// commands are in commands.go.
type privilegedCommand struct {
	name, short, method string
	right               auth.Action
	needsOnAll          wire.Perms // the permissions that the command needs on all znodes
	run                 func(*Monitor, http.ResponseWriter, *http.Request) (object, error)
}

var privilegedCommands = []privilegedCommand{
	{"restore", "rest", http.MethodPost, auth.Manage, wire.PermAll, (*Monitor).commandRestore},
	{"shed_connections", "shed", http.MethodPost, auth.Manage, 0, (*Monitor).commandShed},
	{"snapshot", "snap", http.MethodGet, auth.Copy, wire.PermRead, (*Monitor).commandSnapshot},
}

// errResponseSent is returned by a command that has already written its HTTP response.
var errResponseSent = errors.New("answered")

func (m *Monitor) runPrivilegedCommand(c *privilegedCommand, from auth.Connection, w http.ResponseWriter, r *http.Request) {
	if r.Method != c.method {
		w.Header().Set("Allow", c.method)
		http.Error(w, c.method+" this command", http.StatusMethodNotAllowed)
		return
	}
	var result object
	var err error = &commandError{http.StatusServiceUnavailable, ErrStandIn.Error()}
	if !m.isUnavailableOnStandIn(c.name) {
		err = m.authorize(c, &from, r)
	}
	if err == nil && m.status().Mode == state.Closed {
		err = errNotServing
	}
	if err == nil {
		result, err = c.run(m, w, r)
	}
	if !errors.Is(err, errResponseSent) {
		writeCommandResult(w, c.name, result, err)
	}
}

// authorize checks that a request comes from an administrator. It uses the Authorization header and the status codes as
// ZooKeeper does. Even operators must send the header. That prevents cross-site request forgery, because another site
// cannot make a browser send it.
func (m *Monitor) authorize(c *privilegedCommand, from *auth.Connection, r *http.Request) error {
	scheme, credentials := parseAuthHeader(r)
	if err := m.clients.CheckCommandRules(c.name, scheme, credentials, from, r.RemoteAddr); err != nil {
		return unauthorized(scheme, err)
	}
	if err := m.clients.AuthorizeAdminOrRootOwner(c.right, scheme, credentials, from, r.RemoteAddr, c.needsOnAll); err != nil {
		return unauthorized(scheme, err)
	}
	return nil
}

func parseAuthHeader(r *http.Request) (scheme string, credentials []byte) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return scheme, []byte(rest)
}

// unauthorized returns the error for the response to a refused client.
func unauthorized(scheme string, err error) error {
	switch {
	case scheme == "":
		return &commandError{http.StatusUnauthorized, "Auth info is missing for the command"}
	case !errors.As(err, new(*auth.RefusalError)):
		return &commandError{http.StatusUnauthorized, "Not authenticated"}
	}
	return &commandError{http.StatusForbidden, "Not authorized: " + err.Error()}
}

// commandShed closes some of the connections, so that their clients move to other servers.
func (m *Monitor) commandShed(_ http.ResponseWriter, r *http.Request) (object, error) {
	var body struct{ Percentage *int }
	err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, 1024)).Decode(&body)
	if err != nil || body.Percentage == nil || *body.Percentage < 0 || *body.Percentage > 100 {
		return nil, &commandError{http.StatusBadRequest, `POST {"percentage": N} with N from 0 to 100`}
	}
	return object{{"connections_shed", m.clients.ShedConnections(*body.Percentage)},
		{"percentage_requested", *body.Percentage}}, nil
}
