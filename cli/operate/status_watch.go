package operate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/wire"
)

// changesShown is how many changes are shown below the table on a terminal.
const changesShown = 12

// statusWatch shows the state of the servers and every change of it.
type statusWatch struct {
	env      *cluster.Environment
	servers  []cluster.ServerStatus
	timeout  time.Duration
	interval time.Duration

	seen     []cluster.ServerSelf // the last answers, by server
	troubled []bool               // by server: a problem was reported, and its end was not
	changes  []string
	leader   string // the last result of whoLeads
}

// run shows changes until a signal or a key ends it.
func (w *statusWatch) run(ctx context.Context) error {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	_, screen := console.Terminal(w.env.Stdout)
	if screen {
		defer endByKey(w.env.Stdin, cancel)()
	}
	w.seen = make([]cluster.ServerSelf, len(w.servers))
	w.troubled = make([]bool, len(w.servers))
	for {
		lines := w.poll(ctx)
		if ctx.Err() != nil {
			return nil
		}
		w.changes = append(w.changes, lines...)
		w.changes = w.changes[max(0, len(w.changes)-changesShown):]
		var err error
		if screen {
			text := w.table() + "\n" + strings.Join(w.changes, "") + "Press q to quit.\n"
			_, err = io.WriteString(w.env.Stdout, "\x1b[H\x1b[J"+strings.ReplaceAll(text, "\n", "\r\n"))
		} else {
			_, err = io.WriteString(w.env.Stdout, strings.Join(lines, ""))
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(w.interval):
		}
	}
}

// endByKey calls end when q is pressed, or Ctrl-C, until the function it returns is called.
func endByKey(stdin io.Reader, end func()) (stop func()) {
	tty, is := console.Terminal(stdin)
	if !is {
		return func() {}
	}
	cooked, err := term.MakeRaw(int(tty.Fd()))
	if err != nil {
		return func() {} // Ctrl-C still ends it
	}
	go func() {
		for key := make([]byte, 1); ; {
			if _, err := tty.Read(key); err != nil || key[0] == 'q' || key[0] == 3 {
				end()
				return
			}
		}
	}()
	return func() { _ = term.Restore(int(tty.Fd()), cooked) } // there is no remedy
}

// poll asks every server and returns a line for each change.
func (w *statusWatch) poll(ctx context.Context) []string {
	now := make([]cluster.ServerSelf, len(w.servers))
	var all sync.WaitGroup
	for i := range w.servers {
		all.Go(func() {
			now[i].Number, now[i].Mode, now[i].Address = w.seen[i].Number, cluster.RoleDown, w.servers[i].Address
			if s, err := cluster.AskSelfWithin(ctx, w.servers[i].Address, w.timeout); err == nil {
				now[i] = *s
			}
		})
	}
	all.Wait()
	var lines []string
	at := time.Now().Format("15:04:05.000")
	for i := range now {
		if was := &w.seen[i]; was.Mode != now[i].Mode || was.Leader != now[i].Leader || was.Epoch != now[i].Epoch {
			lines = append(lines, fmt.Sprintf("%s %s: %s\n", at, now[i].Name(), inWords(&now[i])))
		}
	}
	w.seen = now
	for i := range now {
		problem := w.problem(&now[i])
		if had := w.troubled[i]; !had && problem != "" || had && problem == "" && now[i].Serving {
			lines = append(lines, fmt.Sprintf("%s %s: %s\n", at, now[i].Name(), cmp.Or(problem, "healthy again")))
			w.troubled[i] = !had
		}
	}
	if leader := w.whoLeads(); leader != w.leader {
		w.leader = leader
		lines = append(lines, at+" "+leader+"\n")
	}
	return lines
}

// inWords describes what a server does, such as "following server 2, epoch 3".
func inWords(s *cluster.ServerSelf) string {
	var text string
	switch s.Mode {
	case "leader", "standalone":
		text = fmt.Sprintf("leading, epoch %d", s.Epoch)
	case "follower":
		text = fmt.Sprintf("following server %d, epoch %d", s.Leader, s.Epoch)
	case "observer":
		text = fmt.Sprintf("observing server %d, epoch %d", s.Leader, s.Epoch)
	case cluster.RoleDown:
		return cluster.RoleDown
	default:
		text = s.Mode
	}
	if s.Epoch == 0 && s.Leader != 0 {
		text = fmt.Sprintf("looking for a leader, joining server %d", s.Leader)
	}
	if s.Why != "" {
		text += " (" + s.Why + ")"
	}
	return text
}

// asFollower returns what the leader knows about a server, or nil.
func (w *statusWatch) asFollower(s *cluster.ServerSelf) *wire.FollowerStatus {
	if leader := w.leading(); leader != nil && s.Mode != cluster.RoleDown {
		if i := slices.IndexFunc(leader.Followers, func(f wire.FollowerStatus) bool { return f.Number == s.Number }); i >= 0 {
			return &leader.Followers[i]
		}
	}
	return nil
}

// problem says what is wrong with a server that runs; "" if nothing is.
func (w *statusWatch) problem(s *cluster.ServerSelf) string {
	if f := w.asFollower(s); s.Trouble == "" && f != nil && !f.UpToDate && f.LagMs >= lagNoticed {
		return notInSync
	}
	return cmp.Or(s.Trouble, s.Warning)
}

// leading returns the server that leads, or nil.
func (w *statusWatch) leading() (leader *cluster.ServerSelf) {
	for i := range w.seen {
		s := &w.seen[i]
		leads := (s.Mode == "leader" || s.Mode == "standalone") && s.Serving
		if leads && (leader == nil || s.Epoch > leader.Epoch) {
			leader = s
		}
	}
	return leader
}

// whoLeads returns a sentence about which server leads.
func (w *statusWatch) whoLeads() string {
	leader := w.leading()
	if leader == nil {
		return "no server leads, so no clients are served"
	}
	return fmt.Sprintf("server %d leads epoch %d", leader.Number, leader.Epoch)
}

func (w *statusWatch) table() string {
	rows := []string{"SERVER\tADDRESS\tROLE\tLEADER\tEPOCH\tLAST ZXID\tROUND TRIP\tLAG\tWHY"}
	seen := slices.Clone(w.seen)
	slices.SortStableFunc(seen, func(a, b cluster.ServerSelf) int { return int(a.Number) - int(b.Number) })
	for _, s := range seen {
		state, distance := "-\t-\t-\t-\t-\t", "-\t-"
		if f := w.asFollower(&s); f != nil && f.RoundTripMs > 0 { // earlier releases measure nothing
			distance = fmt.Sprintf("%.1fms\t%dms", f.RoundTripMs, f.LagMs)
		}
		if s.Mode != cluster.RoleDown {
			state = fmt.Sprintf("%d\t%d\t%s\t%s\t%s", s.Leader, s.Epoch, s.Zxid, distance, cmp.Or(w.problem(&s), s.Why))
		}
		rows = append(rows, fmt.Sprintf("%d\t%s\t%s\t%s", s.Number, s.Address, s.Mode, state))
	}
	lines := console.Table(rows)
	if leader := w.leading(); leader != nil && leader.Margin != nil && len(leader.Margin.Servers) > 1 {
		lines = append(lines, leader.Margin.Summary)
	}
	return strings.Join(lines, "\n") + "\n" + w.leader + "\n"
}
