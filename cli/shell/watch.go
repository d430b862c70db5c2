package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
)

func watchCommand() *command {
	return &command{name: "watch", args: "PATH [-- COMMAND...]",
		short:   "Print every change as it happens, or run a command for each",
		minArgs: 1, maxArgs: -1, paths: 1, noTimeout: true, topLevel: true, run: runWatch,
		long: `This runs until Ctrl-C, through lost connections and expired sessions. It prints each change
once and in order. If data is overwritten before it can be read, only the fact that it changed
is printed. After a lost connection, the server sends the changes that were missed. If it cannot,
as with ZooKeeper, only each znode's last change is printed, with the number of those before it.

COMMAND gets the new data on standard input, and $ZABKEEPER_CHANGE (created, changed or
deleted), $ZABKEEPER_PATH and $ZABKEEPER_VERSION in its environment.`,
		flags: func(f *pflag.FlagSet) {
			recursiveFlag(f, "r", "also watch everything below the znode")
			f.BoolP("initial", "i", false, "first print what exists already")
		}}
}

// change is a change of a node as watch prints it.
type change struct {
	Change      string `json:"change"` // created, changed or deleted
	Path        string `json:"path"`
	Zxid        string `json:"zxid,omitempty"`
	Version     *int32 `json:"version,omitempty"`
	Data        any    `json:"data,omitempty"`
	Overwritten bool   `json:"overwritten,omitempty"` // the data is that of a later change, which follows
	Missed      int32  `json:"missed,omitempty"`      // changes before this one that were not seen
	data        []byte
}

// nodeState is the state of a node as the watcher has last reported it.
type nodeState struct {
	czxid, mzxid int64
	version      int32
	listed       bool // catchUp found it, so events about the same state may still arrive
}

// watcher shows the changes of a node, or of everything below it.
type watcher struct {
	sh        *shell
	path      string
	recursive bool
	nodes     map[string]nodeState
	report    func(change) error // prints a change, or runs the command for it
	quiet     bool               // while reading the state at the start, unless --initial
}

func runWatch(ctx context.Context, sh *shell, in *input) (result, error) {
	w := &watcher{sh: sh, path: in.args[0], recursive: in.bool("recursive"), nodes: map[string]nodeState{},
		report: sh.printChange, quiet: !in.bool("initial")}
	if command := in.args[1:]; len(command) > 0 {
		w.report = func(c change) error { return sh.runCommandFor(ctx, command, c) }
	}
	for {
		err := w.session(ctx)
		if ctx.Err() != nil {
			return result{}, nil // Ctrl-C is the normal end
		}
		if !errors.Is(err, client.ErrSessionExpired) {
			return result{}, err
		}
		_, _ = fmt.Fprintln(sh.Stderr, "the session expired; continuing with a new one")
		sh.disconnect()
		sh.cluster.Patient = true // retry even if all servers refuse connections
		if err := sh.connect(ctx); err != nil && ctx.Err() == nil {
			return result{}, err
		}
	}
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
	if err := w.catchUp(ctx); err != nil {
		return err
	}
	for w.quiet = false; ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case e, open := <-watch.Events():
			if !open || e.Type == client.EventEnded {
				return client.ErrSessionExpired
			}
			if err := w.event(ctx, e); err != nil {
				return err
			}
		}
	}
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

func (w *watcher) get(ctx context.Context, path string) (data []byte, stat client.Stat, err error) {
	err = w.sh.retryForever(ctx, func() (err error) {
		data, stat, err = w.sh.client.Get(ctx, path)
		return err
	})
	return data, stat, err
}

// event shows one change, unless catchUp has shown it.
func (w *watcher) event(ctx context.Context, e client.Event) error {
	previous, known := w.nodes[e.Path]
	switch e.Type {
	case client.EventResync:
		return w.catchUp(ctx)
	case client.EventDeleted:
		if !known || e.Zxid > 0 && (previous.czxid > e.Zxid || previous.czxid == e.Zxid && previous.listed) {
			return nil
		}
		delete(w.nodes, e.Path)
		return w.show(change{Change: "deleted", Path: e.Path, Zxid: zxidText(e.Zxid)})
	case client.EventCreated, client.EventDataChanged:
		created := e.Type == client.EventCreated
		if known && (created && e.Zxid <= previous.czxid || !created && e.Zxid > 0 && e.Zxid <= previous.mzxid) {
			return nil
		}
		if !known && !created { // deleted before catchUp could read it
			return nil
		}
		return w.showWrite(ctx, e, created)
	default: // events about children; with -r each child has its own events
		return nil
	}
}

// showWrite shows that a node was created or its data changed.
func (w *watcher) showWrite(ctx context.Context, e client.Event, created bool) error {
	data, stat, err := w.get(ctx, e.Path)
	gone := errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNoAuth)
	if err != nil && !gone {
		return err
	}
	if e.Zxid <= 0 { // ZooKeeper before 3.9 sends no zxid, so use the node's mzxid
		if gone || !created && w.nodes[e.Path].mzxid == stat.Mzxid {
			return nil
		}
		e.Zxid = stat.Mzxid
	}
	state := w.nodes[e.Path]
	state.mzxid, state.version = e.Zxid, state.version+1
	c := change{Change: "changed", Path: e.Path, Zxid: zxidText(e.Zxid)}
	if created {
		state = nodeState{czxid: e.Zxid, mzxid: e.Zxid}
		c.Change = "created"
	}
	if gone || stat.Mzxid > e.Zxid {
		c.Overwritten = true
	} else {
		state.version = stat.Version
		c.Version, c.Data, c.data = &stat.Version, dataValue(data), data
	}
	w.nodes[e.Path] = state
	return w.show(c)
}

// catchUp reads all nodes and shows how they differ from what has been shown.
func (w *watcher) catchUp(ctx context.Context) error {
	exist := map[string]bool{}
	var found []*node
	err := w.sh.retryForever(ctx, func() error {
		clear(exist)
		found = found[:0]
		return w.sh.walk(ctx, w.path, func(n *node) error {
			exist[n.path] = true
			found = append(found, n)
			if !w.recursive {
				n.children = nil
			}
			return nil
		})
	})
	if errors.Is(err, client.ErrNoNode) {
		err = nil
	}
	if err != nil {
		return err
	}
	var gone []string
	for path := range w.nodes {
		if !exist[path] {
			gone = append(gone, path)
		}
	}
	slices.Sort(gone)
	for _, path := range slices.Backward(gone) { // children before their parents
		delete(w.nodes, path)
		if err := w.show(change{Change: "deleted", Path: path}); err != nil {
			return err
		}
	}
	for _, n := range found {
		if err := w.compare(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// compare shows how a node has changed since it was shown.
func (w *watcher) compare(ctx context.Context, n *node) error {
	previous, known := w.nodes[n.path]
	if known && previous.mzxid == n.stat.Mzxid && previous.czxid == n.stat.Czxid { // a restore can set a node back
		return nil
	}
	data, stat, err := w.get(ctx, n.path)
	deleted := errors.Is(err, client.ErrNoNode)
	if deleted || errors.Is(err, client.ErrNoAuth) {
		stat, err = n.stat, nil
	}
	if err != nil {
		return err
	}
	recreated := known && previous.czxid != stat.Czxid
	if recreated {
		delete(w.nodes, n.path)
		if err := w.show(change{Change: "deleted", Path: n.path}); err != nil {
			return err
		}
	}
	if deleted { // events tell what happened to the node that was found
		return nil
	}
	w.nodes[n.path] = nodeState{stat.Czxid, stat.Mzxid, stat.Version, true}
	c := change{Change: "changed", Path: n.path, Zxid: zxidText(stat.Mzxid), Version: &stat.Version}
	c.Data, c.data = dataValue(data), data
	if !known || recreated {
		c.Change = "created"
	} else {
		c.Missed = max(0, stat.Version-previous.version-1)
	}
	return w.show(c)
}

func zxidText(zxid int64) string {
	if zxid <= 0 {
		return ""
	}
	return hex(zxid)
}

func (sh *shell) printChange(c change) error {
	if sh.format != console.Text {
		return sh.format.Write(sh.out, c)
	}
	text := c.Change + " " + c.Path
	if c.Missed > 0 {
		text += fmt.Sprintf(" (missed %s before it)", console.Plural(int(c.Missed), "change"))
	}
	if c.Overwritten {
		text += " (and changed again since)"
	} else {
		text += dataSuffix(c.data)
	}
	_, err := fmt.Fprintln(sh.out, text)
	return err
}

// dataSuffix formats data for a line that begins with the node's path.
func dataSuffix(data []byte) string {
	switch lines := strings.TrimSuffix(string(data), "\n"); {
	case !utf8.ValidString(lines):
		return fmt.Sprintf(" (%s of binary data)", console.Plural(len(data), "byte"))
	case strings.Contains(lines, "\n"):
		return "\n    " + strings.ReplaceAll(lines, "\n", "\n    ")
	case lines != "":
		return " " + lines
	}
	return ""
}

// runCommandFor runs a command for a change. If the command fails, watch prints that and goes on.
func (sh *shell) runCommandFor(ctx context.Context, command []string, c change) error {
	if c.Overwritten {
		return nil
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(c.data), console.Direct(sh.Stdout), sh.Stderr
	cmd.Env = append(os.Environ(), "ZABKEEPER_CHANGE="+c.Change, "ZABKEEPER_PATH="+c.Path)
	if c.Version != nil {
		cmd.Env = append(cmd.Env, fmt.Sprintf("ZABKEEPER_VERSION=%d", *c.Version))
	}
	err := cmd.Run()
	if errors.Is(err, exec.ErrNotFound) {
		return err
	}
	if err != nil && ctx.Err() == nil {
		_, _ = fmt.Fprintf(sh.Stderr, "%s failed after %s was %s: %v\n", command[0], c.Path, c.Change, err)
	}
	return nil
}
