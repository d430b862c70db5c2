package shell

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
)

func watchCommands() []*command {
	return []*command{
		watchCommand(),
		{name: "addWatch", args: "PATH", short: "Print changes from now on, while you run other commands",
			examples: []string{"/members"},
			minArgs:  1, maxArgs: 1, paths: 1, mutates: true, run: runAddWatch,
			flags: func(f *pflag.FlagSet) {
				f.StringP("mode", "m", "PERSISTENT_RECURSIVE", "PERSISTENT for only the znode, or PERSISTENT_RECURSIVE")
			}},
		{name: "removewatches", args: "PATH", short: "Remove the watches on a znode",
			examples: []string{"/members"},
			minArgs:  1, maxArgs: 1, paths: 1, mutates: true, run: runRemoveWatches,
			flagRules: []flagcheck.Rule{
				flagcheck.With("any").Ignores("children data persistent recursive recursively"),
				flagcheck.With("recursive").Ignores("children data persistent"),
				flagcheck.With("persistent").Ignores("children data"),
				flagcheck.With("data").Ignores("children"),
			},
			flags: func(f *pflag.FlagSet) {
				f.BoolP("children", "c", false, "only watches on its children")
				f.BoolP("data", "d", false, "only watches on its data")
				f.BoolP("persistent", "p", false, "only watches of addWatch -m PERSISTENT")
				recursiveFlag(f, "r", "only watches of addWatch -m PERSISTENT_RECURSIVE")
				f.BoolP("any", "a", false, "all watches; this is the default")
			}},
		{name: "printwatches", args: "[on|off]", short: "Tell whether events are printed, or switch it on or off",
			examples: []string{"off"},
			maxArgs:  1, offline: true, run: runPrintWatches},
	}
}

// printEvents prints events in the background until their channel is closed.
func (sh *shell) printEvents(events <-chan client.Event) {
	if events == nil {
		return
	}
	sh.hasWatched = true
	show := sh.printWatches
	sh.eventPrinters.Go(func() {
		for e := range events {
			if show && e.Type != client.EventEnded {
				sh.printEvent(e)
			}
		}
	})
}

// awaitEvents waits until the events that 'get -w' and similar commands asked for have been printed, or until Ctrl-C.
func (sh *shell) awaitEvents(ctx context.Context) {
	if sh.link.active { // ZooKeeper's shell exits after its one command
		return
	}
	_ = sh.interruptible(ctx, 0, func(ctx context.Context) error {
		printed := make(chan struct{})
		go func() {
			sh.eventPrinters.Wait()
			close(printed)
		}()
		select {
		case <-printed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}) // Ctrl-C is not an error here
}

var eventNames = map[client.EventType]string{
	client.EventCreated: "NodeCreated", client.EventDeleted: "NodeDeleted", client.EventDataChanged: "NodeDataChanged",
	client.EventChildrenChanged: "NodeChildrenChanged", client.EventRemoved: "PersistentWatchRemoved",
	client.EventResync: "Resync",
}

func (sh *shell) printEvent(e client.Event) {
	if sh.format != console.Text {
		_ = sh.format.Write(sh.out, map[string]any{"event": eventNames[e.Type], "path": e.Path})
		return
	}
	_, _ = fmt.Fprintf(sh.out, "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:%s path:%s\n",
		eventNames[e.Type], e.Path)
}

func runAddWatch(ctx context.Context, sh *shell, in *input) (result, error) {
	mode := in.string("mode")
	modes := map[string]client.WatchMode{"PERSISTENT": client.Persistent, "PERSISTENT_RECURSIVE": client.Recursive}
	m, ok := modes[mode]
	if !ok {
		return result{}, &usageError{fmt.Sprintf("unknown mode %q; use PERSISTENT or PERSISTENT_RECURSIVE", mode)}
	}
	w, err := sh.client.AddWatch(ctx, in.args[0], m)
	if err != nil {
		return result{}, err
	}
	sh.printEvents(w.Events())
	return result{}, nil
}

func runRemoveWatches(ctx context.Context, sh *shell, in *input) (result, error) {
	t := client.WatcherAny
	for _, f := range []struct {
		flag string
		t    client.WatcherType
	}{
		{"children", client.WatcherChildren}, {"data", client.WatcherData}, {"persistent", client.WatcherPersistent},
		{"recursive", client.WatcherRecursive}, {"any", client.WatcherAny},
	} {
		if in.bool(f.flag) {
			t = f.t
		}
	}
	return result{}, sh.client.RemoveWatches(ctx, in.args[0], t)
}

func runPrintWatches(_ context.Context, sh *shell, in *input) (result, error) {
	arg, ok := in.arg(0)
	switch {
	case arg == "on" || arg == "off":
		sh.printWatches = arg == "on"
		return result{}, nil
	case ok:
		return result{}, &usageError{fmt.Sprintf("%q: use on or off", arg)}
	case sh.printWatches:
		return result{"printwatches is on\n", true}, nil
	}
	return result{"printwatches is off\n", false}, nil
}
