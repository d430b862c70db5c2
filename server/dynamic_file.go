package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/wire"
)

// membersEvery is how often updateDynamicFile looks for changed members.
const membersEvery = time.Second

// errEdited says that an operator has edited the dynamic file since the server read or wrote it.
var errEdited = errors.New("someone has edited it; it counts when the servers are restarted")

// updateDynamicFile writes changes of the membership to the dynamic file of a zoo.cfg until the
// server ends. Kubernetes operators read the members there, and so does the next start.
func updateDynamicFile(n *node.Node, c *config.Config, log zerolog.Logger) {
	file := dynamicFile{c.DynamicFile, c.DynamicText, c.ServerZero}
	for seen, lastLogged := "", ""; wait.For(membersEvery, n.Done()); {
		now := n.MembersForTable()
		if now == seen || now == "" {
			continue
		}
		members, err := wire.ParseEnsemble(now)
		if err == nil {
			err = file.update(c.ID, members)
		}
		if err == nil || errors.Is(err, errEdited) {
			seen = now
		}
		if err != nil && err.Error() != lastLogged {
			log.Warn().Err(err).Msg("could not update dynamicConfigFile with the new members")
		}
		lastLogged = fmt.Sprint(err)
	}
}

// dynamicFile is a dynamic file with the text that the server has read or written last.
type dynamicFile struct {
	path, lastText string
	serverZero     bool // the file has a server 0
}

// update updates the server lines of the file. If this server is not a member, it leaves the
// file alone: without its own line, the server would not start again.
func (f *dynamicFile) update(own uint32, members []wire.EnsembleServer) error {
	if !slices.ContainsFunc(members, func(m wire.EnsembleServer) bool { return m.Number == own }) {
		return nil
	}
	text, err := textfile.Read(f.path) // as package config has read it
	if err != nil {
		return err
	}
	var changed string
	if f.serverZero {
		numbered := withMembers(string(wire.NumberServerZero(text)), members)
		changed = string(wire.NameServerZero([]byte(numbered)))
	} else {
		changed = withMembers(string(text), members)
	}
	switch {
	case changed != string(text) && f.lastText != string(text):
		return errEdited
	case changed != string(text):
		if err = vfs.WriteFile(vfs.OS{}, f.path, []byte(changed)); err != nil {
			return err
		}
	}
	f.lastText = changed
	return nil
}

// withMembers returns the text of the file with the lines of new, changed and removed servers updated. It keeps all
// other lines. A server whose line differs only in the client address does not count as changed, because the operator
// may have chosen that address.
func withMembers(text string, members []wire.EnsembleServer) string {
	var b strings.Builder
	remaining := slices.Clone(members)
	for line := range strings.Lines(text) {
		old, err := wire.ParseEnsembleServer(strings.TrimSpace(line))
		if err != nil {
			b.WriteString(line)
			continue
		}
		i := slices.IndexFunc(remaining, func(m wire.EnsembleServer) bool { return m.Number == old.Number })
		if i < 0 {
			continue // it was removed
		}
		m := remaining[i]
		remaining = slices.Delete(remaining, i, i+1)
		sameHost := old.Host == m.Host || old.Addresses()[0].Anywhere()
		samePorts := old.QuorumPort == m.QuorumPort && old.ElectionPort == m.ElectionPort
		if sameHost && samePorts && old.Observer == m.Observer {
			b.WriteString(line)
		} else {
			b.WriteString(m.Line() + "\n")
		}
	}
	out := b.String()
	if len(remaining) > 0 && out != "" && !strings.HasSuffix(out, "\n") {
		out += "\n"
	}
	for _, m := range remaining {
		out += m.Line() + "\n"
	}
	return out
}
