package operate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/backups"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
)

// historyRange is the default range of a history from the cluster, whose whole log can be hundreds of megabytes.
const historyRange = time.Hour

// ask prints the history that the cluster has.
func (h *history) ask(ctx context.Context) error {
	find := h.env.Cluster.FindToOperate
	if h.filter.Path != "" { // in the job of a lock, a path means the same as for other commands
		find = h.env.Cluster.Find
	}
	target, err := find("")
	if err != nil {
		return err
	}
	if h.filter.Since.IsZero() {
		h.filter.Since = cmp.Or(h.filter.Until, time.Now()).Add(-historyRange)
	}
	chroot, filter := backups.Chroot(target.Chroot), *h.filter
	if chroot != "" {
		filter.Path = chroot.Add(filter.Path)
	}
	h.long = true
	return cluster.Failed(backups.WithinMemory(func() error { return h.printFrom(ctx, target.At(target.Servers), chroot, &filter) }))
}

func (h *history) printFrom(ctx context.Context, target *cluster.Cluster, chroot backups.Chroot, filter *backup.HistoryFilter) error {
	defer h.mentionHiddenValues()
	out := bufio.NewWriter(h.env.Stdout)
	err := backup.AskHistory(ctx, target, filter, func(e *backup.HistoryEntry) error {
		stripChroot(e, chroot, filter)
		return h.printEntry(out, e)
	}, func(text string) {
		_ = out.Flush() // the next one reports a failure
		_, _ = fmt.Fprintln(h.env.Stderr, text)
	})
	return errors.Join(err, out.Flush())
}

// stripChroot gives an entry the paths that the user knows, and removes its parts that concern only other znodes.
func stripChroot(e *backup.HistoryEntry, chroot backups.Chroot, filter *backup.HistoryFilter) {
	strip := func(d *backup.HistoryDetails) { d.Path, d.Created = chroot.Strip(d.Path), chroot.Strip(d.Created) }
	strip(&e.HistoryDetails)
	e.Ops = slices.DeleteFunc(e.Ops, func(op backup.HistoryStep) bool {
		return !chroot.Has(op.Name()) && !filter.Touches(&op.HistoryDetails)
	})
	for i := range e.Ops {
		strip(&e.Ops[i].HistoryDetails)
	}
	var ephemerals []string
	for _, path := range e.Ephemerals {
		if chroot.Has(path) {
			ephemerals = append(ephemerals, chroot.Strip(path))
		}
	}
	e.Ephemerals = ephemerals
}

// notADirectory returns the error for an argument that has no log.
func notADirectory(arg string) error {
	text := arg + " is neither the data directory of a server nor a continuous backup: it has no folder log"
	switch {
	case cluster.NamesServer(arg):
		text += "; to ask that server, write --server " + arg
	case cluster.IsPath(arg):
		text += "; to ask the cluster about a znode, name it with --path"
	}
	return console.Exit(console.StatusUsage, errors.New(text))
}
