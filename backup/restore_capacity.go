package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/wire"
)

// These constants estimate the memory that a process needs in addition to its tree, given how package gctune paces the
// garbage collector.
const (
	processBytes     = 24 << 20 // the program and its buffers
	serverSlackBytes = 96 << 20 // how far a server lets its heap grow between collections, unless the tree is smaller
)

// shortageCheckEvery is the time between two checks of free memory. It is short, because the tree keeps growing between
// checks, and little memory is in reserve.
const shortageCheckEvery = 5 * time.Millisecond

const runElsewhere = "run it on another machine or in a container of its own, with --auth for the super user; " +
	"in Kubernetes, use the chart's job"

// errMemoryShort suggests trying again later, because an idle server releases the memory that it used for a burst of
// writes.
var errMemoryShort = errors.New("too little memory is free for a copy of the tree; " +
	"try again when the servers here are idle, or " + runElsewhere)

// ReadUntilShort calls the function 'read', but gives up when free memory runs low, so that the OOM killer does not end
// a server on the same machine. It cannot check in advance, because the size of a tree is known only after it has been
// read. The reading cannot be canceled, so the process must exit if this function has given up.
func ReadUntilShort[T any](isShort func() bool, read func() (T, error)) (T, error) {
	var state, none T
	done := make(chan error, 1)
	go func() {
		var err error
		state, err = read()
		done <- err
	}()
	ticker := time.NewTicker(shortageCheckEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return state, err
		case <-ticker.C:
			if isShort() {
				return none, errMemoryShort
			}
		}
	}
}

// checkCapacity refuses a tree that is too large for a server, before the restore deletes anything. The check is needed
// because a server accepts a copied tree of any size, even one that makes it run out of memory. Servers that do not
// reply, or do not report their limit, are not checked.
func checkCapacity(ctx context.Context, members []*remote.Self, treeBytes int64) error {
	local := 0
	for _, self := range members {
		if err := checkTreeLimit(treeBytes, self.TreeBytesMax, self.Name()); err != nil {
			return err
		}
		if resolver.IsHere(ctx, self.Address) {
			local++
		}
	}
	return checkSharedMemory(treeBytes, local, resources.SharedMemory())
}

// checkTreeLimit refuses a tree that exceeds a server's limit. A limit of 0 means that the limit is unknown.
func checkTreeLimit(treeBytes, limit int64, server string) error {
	// A full tree is somewhat above its limit, because the server keeps reserves. Allow 25 % for that.
	if limit == 0 || treeBytes <= limit+limit/4 {
		return nil
	}
	return fmt.Errorf("the backup's tree takes %s of memory, but that of %s may take only %s; nothing was changed; "+
		"give the servers more memory, or raise tree_bytes_max", wording.ByteText(treeBytes), server, wording.ByteText(limit))
}

// checkSharedMemory refuses a restore on a machine that also runs servers, unless the memory they share can hold one
// copy of the tree for each server, and one for this command. The argument 'shared' is the size of that memory, or 0 if
// it is unknown.
func checkSharedMemory(treeBytes int64, servers int, shared int64) error {
	command := processBytes + treeBytes + treeBytes/5
	server := processBytes + treeBytes + max(treeBytes/5, min(treeBytes, serverSlackBytes))
	needed := command + int64(servers)*server
	if servers == 0 || shared == 0 || needed <= shared {
		return nil
	}
	return fmt.Errorf("this command holds the backup's tree, and shares %s of memory with %s here, but together they need %s; "+
		"nothing was changed; %s", wording.ByteText(shared), wording.Plural(servers, "server"), wording.ByteText(needed), runElsewhere)
}

// askMembers returns the status of the first server that replies, followed by the status of the other members.
func (to Target) askMembers(ctx context.Context) []*remote.Self {
	for _, address := range to.Servers {
		first, err := to.Asker.Self(ctx, address)
		if err != nil {
			continue
		}
		others := slices.DeleteFunc(first.Ensemble(), func(m wire.EnsembleServer) bool { return m.Number == first.Number })
		return append([]*remote.Self{first}, to.Asker.Members(ctx, first, others, to.Servers...)...)
	}
	return nil
}
