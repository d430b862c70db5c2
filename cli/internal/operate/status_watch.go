package operate

import (
	"context"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/operate/fullscreen"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
)

// changesShown is the maximum number of changes that a terminal shows below the table.
const changesShown = 12

// statusWatch shows the state of the servers and every change of it.
type statusWatch struct {
	env      *cluster.Environment
	ask      func(context.Context, []diagnosis.Server) []diagnosis.Server
	asker    func() remote.Asker // for new members
	interval time.Duration
	output   console.Format
	terminal *fullscreen.Terminal // nil if the command prints lines

	servers   []diagnosis.Server // with their last replies
	verdict   diagnosis.Verdict
	departed  []diagnosis.Server          // the members that have left since the last round
	positions map[string]position         // by address
	reported  map[string][]diagnosis.Code // by address: the problems that were reported, and not yet reported as resolved
	changes   []string                    // the most recent changes, for the terminal
	leader    string                      // the last result of describeLeader
}

// position is where a server stands in its cluster. A change of it is reported.
type position struct {
	role          role.Role
	leader, epoch uint32
}

// run shows changes until a signal or a key ends it. The caller must already have queried the servers once, and stored
// their replies in w.servers.
func (w *statusWatch) run(ctx context.Context) error {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	if tty, is := console.Terminal(w.env.Stdout); is && w.output == console.Text {
		w.terminal = &fullscreen.Terminal{Out: tty, Stays: true}
		if keyboard, is := console.Terminal(w.env.Stdin); is {
			w.terminal.In = keyboard
		}
		w.terminal.Enter()
		defer w.terminal.Leave()
		go cancelOnKey(ctx, w.terminal.Keys(ctx), cancel)
	}
	w.positions = map[string]position{}
	w.reported = map[string][]diagnosis.Code{}
	for ctx.Err() == nil {
		w.verdict = diagnosis.Diagnose(w.servers)
		if err := w.show(w.findChanges()); err != nil {
			return err
		}
		if wait.For(w.interval, ctx.Done()) {
			w.servers = w.ask(ctx, w.servers)
			w.followMembers(ctx)
		}
	}
	return nil
}

// followMembers forgets the members that have departed (see hasDeparted), and adds the members that have joined.
func (w *statusWatch) followMembers(ctx context.Context) {
	var members []wire.EnsembleServer
	if leader := diagnosis.Leader(w.servers); leader != nil && leader.Self != nil {
		members = (&remote.Self{ServerStatus: leader.Self.ServerStatus, Address: leader.Address}).Ensemble()
	}
	w.departed = nil
	var staying []diagnosis.Server
	for _, s := range w.servers {
		if hasDeparted(&s, members) {
			w.departed = append(w.departed, s)
		} else {
			staying = append(staying, s)
		}
	}
	w.servers = w.asker().WithMembers(ctx, staying, nil)
}

// hasDeparted reports whether a former member was removed, or replaced by a server at another address. A removed server
// stays on the screen for as long as it still leads or follows.
func hasDeparted(s *diagnosis.Server, members []wire.EnsembleServer) bool {
	if s.Member == nil || len(members) == 0 || s.Role.Leads() || s.Role.Follows() {
		return false
	}
	i := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == s.ID })
	return i < 0 || !s.Answered() && memberlist.Address(&members[i], false) != memberlist.Address(s.Member, false)
}

// show prints the changes of one round, or the state that they have led to.
func (w *statusWatch) show(changes []string) error {
	if w.terminal != nil {
		w.changes = append(w.changes, changes...)
		w.changes = w.changes[max(0, len(w.changes)-changesShown):]
		return w.terminal.Paint(reword(w.frame(statusScreenOf(w.env.Stdout)), w.servers))
	}
	if len(changes) == 0 {
		return nil
	}
	if w.output == console.Text {
		_, err := fmt.Fprintln(w.env.Stdout, strings.Join(reword(changes, w.servers), "\n"))
		return err
	}
	if w.output == console.YAML {
		if _, err := fmt.Fprintln(w.env.Stdout, "---"); err != nil {
			return err
		}
	}
	document := statusDocument(w.servers, w.verdict)
	document["changes"] = changes
	return w.output.Write(w.env.Stdout, document)
}

// cancelOnKey lets a key end the command even while it waits for a server.
func cancelOnKey(ctx context.Context, keys <-chan fullscreen.Key, cancel func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case key := <-keys:
			if key.Quits() {
				cancel()
			}
		}
	}
}

// findChanges returns a line for each change since the last round.
func (w *statusWatch) findChanges() (lines []string) {
	layout := wording.WholeTime
	if w.terminal != nil {
		layout = "15:04:05.000"
	}
	at := time.Now().Format(layout)
	add := func(s *diagnosis.Server, text string) {
		name := s.Address
		if s.ID != 0 {
			name = fmt.Sprintf("server %d", s.ID)
		}
		lines = append(lines, wording.PrintableLine(at+" "+name+": "+text))
	}
	for _, s := range w.departed {
		delete(w.positions, s.Address)
		delete(w.reported, s.Address)
		add(&s, "no longer a member at "+s.Address)
	}
	for i := range w.servers {
		s := &w.servers[i]
		if now := positionOf(s); now != w.positions[s.Address] {
			w.positions[s.Address] = now
			add(s, describeRole(s))
		}
	}
	for i := range w.servers {
		for _, text := range w.problemChanges(i) {
			add(&w.servers[i], text)
		}
	}
	if leader := w.describeLeader(); leader != w.leader {
		w.leader = leader
		lines = append(lines, wording.PrintableLine(at+" "+leader))
	}
	return lines
}

// impliedByPosition are the problems that a server's change of position has already shown.
var impliedByPosition = []diagnosis.Code{diagnosis.ServerDown, diagnosis.NoService}

// problemChanges returns a text for each new problem of server i, or one text that says that its earlier problems are
// over.
func (w *statusWatch) problemChanges(i int) (texts []string) {
	s := &w.servers[i]
	hasProblem := false
	for _, f := range w.verdict.Findings {
		if f.Address != s.Address || f.Severity == diagnosis.Notice {
			continue
		}
		hasProblem = true
		if !slices.Contains(impliedByPosition, f.Code) && !slices.Contains(w.reported[s.Address], f.Code) {
			w.reported[s.Address] = append(w.reported[s.Address], f.Code)
			texts = append(texts, fmt.Sprintf("%s (%s)", f.Evidence, f.Code))
		}
	}
	if !hasProblem && len(w.reported[s.Address]) > 0 {
		w.reported[s.Address] = nil
		return []string{"healthy again"}
	}
	return texts
}

func positionOf(s *diagnosis.Server) position {
	if s.Self == nil {
		return position{role: s.Role, epoch: uint32(s.Epoch())}
	}
	return position{role.Role(s.Self.Mode), s.Self.Leader, s.Self.Epoch}
}

// describeRole describes what a server does, such as "following server 2, epoch 3".
func describeRole(s *diagnosis.Server) string {
	if s.Self == nil {
		return string(s.Role)
	}
	p := positionOf(s)
	text := string(p.role)
	switch {
	case p.epoch == 0 && p.leader != 0:
		text = fmt.Sprintf("looking for a leader, joining server %d", p.leader)
	case p.role.Leads():
		text = fmt.Sprintf("leading, epoch %d", p.epoch)
	case p.role == role.Follower:
		text = fmt.Sprintf("following server %d, epoch %d", p.leader, p.epoch)
	case p.role == role.Observer:
		text = fmt.Sprintf("observing server %d, epoch %d", p.leader, p.epoch)
	}
	if s.Self.Why != "" {
		text += " (" + s.Self.Why + ")"
	}
	return text
}

// describeLeader returns a sentence about which server leads.
func (w *statusWatch) describeLeader() string {
	leader, unreached := diagnosis.Leader(w.servers), diagnosis.UnreachedLeader(w.servers)
	switch {
	case unreached != nil:
		return fmt.Sprintf("server %d leads, but cannot be reached from here", unreached.ID)
	case leader != nil && leader.ID != 0:
		return fmt.Sprintf("server %d leads epoch %d", leader.ID, positionOf(leader).epoch)
	case leader != nil:
		return fmt.Sprintf("%s leads epoch %d", leader.Address, leader.Epoch())
	case slices.ContainsFunc(w.servers, func(s diagnosis.Server) bool { return s.Role.Follows() }):
		return "the leader does not answer"
	}
	return "no server leads, so no clients are served"
}
