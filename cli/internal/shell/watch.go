package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

func watchCommand() *command {
	return &command{name: "watch", args: "PATH [-- COMMAND...]", runsJob: true,
		short:    "Print every change as it happens, or run a command for each",
		examples: []string{"/app/config", "-r /members", "/app/config -- ./reload.sh", "--initial --once --max-wait 1m /app/ready"},
		minArgs:  1, maxArgs: -1, paths: 1, noTimeout: true, topLevel: true, run: runWatch,
		long: `This runs until Ctrl-C, through lost connections and expired sessions. It prints each change
once and in order. If data is overwritten before it can be read, only the fact that it changed
is printed. After a lost connection, the server sends the changes that were missed. If it cannot,
as with ZooKeeper, only each znode's last change is printed, with the number of those before it.
A znode that you may not read is named on standard error, and counts as neither empty nor deleted.
'watch -r /' leaves out the servers' own znodes in /zookeeper.

COMMAND gets the new data on standard input, and $ZABKEEPER_CHANGE (created, changed or
deleted), $ZABKEEPER_PATH and $ZABKEEPER_VERSION in its environment. If the data changes again
before it is read, it gets the newer data and version, and several changes can share one run.
If the znode has been deleted by then, it runs only for the deletion, which has no input.
Unless you have set ZABKEEPER_SERVERS, it names the watched cluster for zabkeeper's commands.
Put -- before COMMAND, so that it keeps its flags.

--once ends after the first change, or after COMMAND has run for it. With --initial, a znode that
exists already counts, so this waits for a znode. The exit status is 124 if no change comes within
--max-wait, and 1 if COMMAND fails.`,
		flagRules: []flagcheck.Rule{flagcheck.RunsProgram()},
		flags: func(f *pflag.FlagSet) {
			recursiveFlag(f, "r", "also watch everything below the znode")
			f.BoolP("initial", "i", false, "first print what exists already")
			f.Bool("once", false, "end after the first change")
			f.Duration("max-wait", 0, "with --once: give up if no change comes within this time")
		}}
}

// change is a change of a node, as the command 'watch' prints it.
type change struct {
	Change      string `json:"change"` // created, changed or deleted
	Path        string `json:"path"`
	Zxid        string `json:"zxid,omitempty"`
	Version     *int32 `json:"version,omitempty"`
	Data        any    `json:"data,omitempty"`
	Overwritten bool   `json:"overwritten,omitempty"` // a later change has replaced the data, so Data is not set
	Missed      int32  `json:"missed,omitempty"`      // changes before this one that were not seen

	// read is the znode as it was read after the change. If Overwritten is set, it shows a later state. It is nil if
	// the znode no longer existed.
	read *value
	// covered is set if the data was overwritten, and another change of the znode passes on the newer data.
	covered bool
}

// nodeState is the state of a node as the watcher has last reported it.
type nodeState struct {
	czxid, mzxid int64
	mtime        int64 // tells equal zxids of two histories apart; 0 if the data was overwritten before it was read
	version      int32
	readMzxid    int64 // the mzxid of the newest data that was passed on with a change; it can be ahead of mzxid
	listed       bool  // w.resync found this state, so events about it may still arrive
}

// watcher shows the changes of a node, or of everything below it.
type watcher struct {
	sh        *shell
	path      string
	recursive bool
	once      bool
	nodes     map[string]nodeState
	denied    map[string]bool    // the nodes that the client could not read
	report    func(change) error // prints a change, or runs the command for it
	quiet     bool               // true while the initial state is read, unless --initial is given
	announced bool
}

var (
	errWatchDone = errors.New("the watch has shown its only change")
	errNoChange  = errors.New("no change")
)

// statusNoChange is the exit status of a watch that has waited in vain. It is that of timeout(1).
const statusNoChange = 124

func runWatch(ctx context.Context, sh *shell, in *input) (result, error) {
	once, maxWait, command := in.bool("once"), in.duration("max-wait"), in.args[1:]
	if in.flags.Changed("max-wait") && (!once || maxWait <= 0) {
		return result{}, &usageError{"--max-wait needs --once, and a time above 0"}
	}
	w := &watcher{
		sh:        sh,
		path:      in.args[0],
		recursive: in.bool("recursive"),
		once:      once,
		nodes:     map[string]nodeState{},
		denied:    map[string]bool{},
		report:    sh.printChange,
		quiet:     !in.bool("initial"),
	}
	if len(command) > 0 {
		job, err := newWatchJob(sh, command)
		if err != nil {
			return result{}, err
		}
		if os.Getpid() == 1 {
			defer job.reaper.Start()()
		}
		job.mustSucceed = once
		w.report = func(c change) error { return job.runFor(ctx, c) } // --max-wait does not limit the command
	}
	hasReported := false
	if report := w.report; once {
		w.report = func(c change) error {
			if len(command) > 0 && c.runsNoJob() {
				return nil
			}
			hasReported = true
			return cmp.Or(report(c), errWatchDone)
		}
	}
	waiting := ctx
	if maxWait > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, maxWait)
		defer cancel()
	}
	switch err := w.run(waiting); {
	case ctx.Err() != nil && once && !errors.Is(err, errWatchDone): // a script must not take this for the change
		return result{}, ctx.Err()
	case ctx.Err() != nil, errors.Is(err, errWatchDone): // Ctrl-C is the normal end
		return result{}, nil
	case waiting.Err() != nil && !hasReported:
		return result{}, fmt.Errorf("%w within %v", errNoChange, maxWait)
	default:
		return result{}, err
	}
}

// run shows changes until ctx ends, or an error occurs.
func (w *watcher) run(ctx context.Context) error {
	logins := w.sh.logins
	err := w.session(ctx)
	for errors.Is(err, client.ErrSessionExpired) && ctx.Err() == nil {
		interrupt.Checkpoint()
		_, _ = fmt.Fprintln(w.sh.Stderr, "the session expired; continuing with a new one")
		if err = w.sh.reconnect(ctx, logins); err == nil {
			err = w.session(ctx)
		}
	}
	return err
}

// reconnect replaces an expired session, and repeats its logins. If a login fails, it closes the new session, so that
// no command runs without that login.
func (sh *shell) reconnect(ctx context.Context, logins []login) error {
	sh.disconnect()
	sh.cluster.Patient = true // retry even if all servers refuse connections
	if err := sh.connect(ctx); err != nil {
		return err
	}
	for _, l := range logins {
		if err := sh.retryForever(ctx, func() error { return l.addTo(ctx, sh.client) }); err != nil {
			sh.disconnect()
			return err
		}
	}
	sh.logins = logins
	return nil
}

func (w *watcher) show(c change) error {
	if w.quiet {
		return nil
	}
	return w.report(c)
}

// session shows changes until the session ends.
func (w *watcher) session(ctx context.Context) error {
	mode := client.Persistent
	if w.recursive {
		mode = client.Recursive
	}
	var watch *client.Watch
	err := w.sh.retryForever(ctx, func() (err error) {
		watch, err = w.sh.client.AddWatchWith(ctx, w.path, mode, client.WatchOptions{Replay: true})
		return err
	})
	if err != nil {
		return err
	}
	defer func() { // the session may go on with other commands
		ended, cancel := context.WithCancel(ctx)
		cancel()
		_ = watch.Close(ended) // without waiting for the server
	}()
	if err := w.resync(ctx); err != nil {
		return err
	}
	if w.once && w.denied[w.path] { // no event would come, and a script would take that for no change
		return client.ErrNoAuth
	}
	w.announce()
	for w.quiet = false; ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case e, open := <-watch.Events():
			if !open {
				return client.ErrSessionExpired
			}
			if err := w.showEvents(ctx, withWaiting(e, watch.Events())); err != nil {
				return err
			}
		}
	}
}

// announce tells a person, once, that the watch is set, and that it leaves out the znode's children.
func (w *watcher) announce() {
	if !w.recursive && !w.announced {
		w.sh.printHint("watching %s, but not its children; for those, add -r", w.path)
	}
	w.announced = true
}

// retryForever repeats a request while connections are lost, until ctx ends.
func (sh *shell) retryForever(ctx context.Context, do func() error) error {
	for {
		err := do()
		lost := errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, context.DeadlineExceeded)
		if !lost || ctx.Err() != nil {
			return err
		}
	}
}

// eventsAtOnce is how many waiting events the watcher looks at before it reads their nodes.
const eventsAtOnce = 1024

// withWaiting returns the given event, followed by the events that are already queued. The batch ends at the first
// EventResync, because the data read ahead for later events would be older than what the resync finds.
func withWaiting(first client.Event, events <-chan client.Event) []client.Event {
	batch := []client.Event{first}
	for len(events) > 0 && len(batch) < eventsAtOnce && batch[len(batch)-1].Type != client.EventResync {
		batch = append(batch, <-events)
	}
	return batch
}

// showEvents shows changes in their order, but reads their nodes in parallel.
func (w *watcher) showEvents(ctx context.Context, batch []client.Event) error {
	batch = slices.DeleteFunc(batch, func(e client.Event) bool { return w.leavesOut(e.Path) })
	values := readsFor(w.sh, batch)
	for _, e := range batch {
		if err := w.event(ctx, e, values); err != nil {
			return err
		}
	}
	return nil
}

// event shows one change, unless w.resync has already shown it.
func (w *watcher) event(ctx context.Context, e client.Event, values *readAhead) error {
	previous, known := w.nodes[e.Path]
	switch e.Type {
	case client.EventEnded:
		return client.ErrSessionExpired
	case client.EventResync:
		return w.resync(ctx)
	case client.EventDeleted:
		unseen := !known && !w.isHidden(e.Path)
		if unseen || e.Zxid > 0 && (previous.czxid > e.Zxid || previous.czxid == e.Zxid && previous.listed) {
			return nil
		}
		delete(w.nodes, e.Path)
		delete(w.denied, e.Path)
		return w.show(change{Change: "deleted", Path: e.Path, Zxid: zxidText(e.Zxid)})
	case client.EventCreated, client.EventDataChanged:
		now := values.next(ctx, e.Path)
		created := e.Type == client.EventCreated
		if known && (created && e.Zxid <= previous.czxid || !created && e.Zxid > 0 && e.Zxid <= previous.mzxid) {
			return nil
		}
		// The watcher may get a change of a node whose creation it has not seen, because servers send no events while a
		// node is unreadable. Such a change is shown if the node still exists.
		stillExists := now.err == nil && (e.Zxid <= 0 || now.stat.Czxid <= e.Zxid)
		// The node was deleted before w.resync could read it, so it was never shown.
		if !known && !created && !stillExists && !w.isHidden(e.Path) {
			return nil
		}
		return w.showWrite(e, now, values)
	default: // events about children; with -r each child has its own events
		return nil
	}
}

// showWrite shows that a node was created or its data changed.
func (w *watcher) showWrite(e client.Event, now value, values *readAhead) error {
	created := e.Type == client.EventCreated
	gone, denied := errors.Is(now.err, client.ErrNoNode), errors.Is(now.err, client.ErrNoAuth)
	if now.err != nil && !gone && !denied {
		return now.err
	}
	if denied {
		w.denied[e.Path] = true
		w.sh.skipUnreadable(e.Path)
		return nil
	}
	if e.Zxid <= 0 { // ZooKeeper before 3.9 sends no zxid, so use the node's mzxid
		if gone || !created && w.nodes[e.Path].mzxid == now.stat.Mzxid {
			return nil
		}
		e.Zxid = now.stat.Mzxid
	}
	state, known := w.nodes[e.Path]
	// The watcher does not know the node, because it was unreadable before. Take its czxid from the Stat.
	if !known && now.stat.Czxid <= e.Zxid {
		state.czxid = now.stat.Czxid
	}
	state.mzxid, state.mtime, state.version = e.Zxid, 0, state.version+1
	c := change{Change: "changed", Path: e.Path, Zxid: zxidText(e.Zxid)}
	if created {
		state = nodeState{czxid: e.Zxid, mzxid: e.Zxid}
		c.Change = "created"
	}
	if !gone {
		c.read = &now
	}
	if gone || now.stat.Mzxid > e.Zxid {
		c.Overwritten = true
		alreadyPassedOn := e.Zxid <= state.readMzxid
		c.covered = !created && (alreadyPassedOn || values.changesAgain(e.Path))
	} else {
		state.version, state.mtime = now.stat.Version, now.stat.Mtime
		c.Version, c.Data = &now.stat.Version, dataValue(now.data)
	}
	if !gone && !c.covered {
		state.readMzxid = now.stat.Mzxid
	}
	w.nodes[e.Path] = state
	return w.show(c)
}

// leavesOut reports whether a node is the servers' own, in a watch of the whole tree. Those change at every election.
func (w *watcher) leavesOut(path string) bool {
	return w.path == "/" && w.sh.cluster.Chroot == "" && zpath.Within(path, systemPath)
}

// isHidden reports whether a node is one that the client could not read, or is below one. Such a
// node may exist although it is not in w.nodes.
func (w *watcher) isHidden(path string) bool {
	for ; len(w.denied) > 0; path = zpath.ParentOrRoot(path) {
		if w.denied[path] {
			return true
		}
		if path == "/" {
			break
		}
	}
	return false
}
