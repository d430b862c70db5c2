// Package replycache keeps the bodies of recent long replies. When a large znode or a long list changes, all its watchers read it at
// once. The body of their replies is then encoded once, and each connection sends it from the same memory.
//
// Contract.
//
//   - A body never changes, and is found only while its znode has the same Stat. The caller checks each reader's
//     permission.
//   - The cache holds at most two generations, each of which may exceed its limit by one reply. A body that the cache
//     has dropped stays in memory while a connection still has to send it.
//   - Its lock may be taken while any other is held.
package replycache

import (
	"bytes"
	"sync"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ReadKey identifies a cached reply.
type ReadKey struct {
	Op   wire.OpCode
	Path string
	Stat [wire.StatBytes]byte // as on the wire; every change of a znode's data or children changes it
}

// Shareable reports whether all clients that may read a znode get the same reply to op.
func Shareable(op wire.OpCode) bool {
	return op == wire.OpGetData || op == wire.OpGetChildren || op == wire.OpGetChildren2
}

// Reply is the body of a long reply.
type Reply struct {
	Body   []byte // nil while there has been only one reader
	Memory *output.Shared
	stat   [wire.StatBytes]byte
}

type key struct {
	op   wire.OpCode
	path string
}

// Cache holds replies in two generations. A reply that is read again moves to the newer generation. The older
// generation is dropped by EvictUnused, or when the newer one is full.
type Cache struct {
	bytesMax int // the size limit of one generation

	mu           sync.Mutex
	newer, older map[key]*Reply
	bytes        int // the size of the newer generation
}

const (
	generationBytesMax = 32 << 20
	entryBytes         = 200 // the memory of an entry, not counting its path and its body
)

// New returns a cache whose size suits the server's limit for unread output. A limit of 0 means that there is none.
func New(unreadBytesMax int64) *Cache {
	if unreadBytesMax == 0 {
		return &Cache{bytesMax: generationBytesMax}
	}
	return &Cache{bytesMax: int(min(unreadBytesMax/16, generationBytesMax))}
}

// Find returns the reply to a read, or nil.
func (c *Cache) Find(r *ReadKey) *Reply {
	if reply := c.validEntry(r); reply != nil && reply.Body != nil {
		return reply
	}
	return nil
}

// StoreOnSecondRead records a long reply that a connection has encoded. The body is copied only for its second reader, because many long
// replies have just one.
func (c *Cache) StoreOnSecondRead(r *ReadKey, body []byte) {
	reply := &Reply{stat: r.Stat}
	if last := c.validEntry(r); last != nil {
		if last.Body != nil {
			return
		}
		reply.Body = bytes.Clone(body)
		reply.Memory = output.SharedReply(len(body))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(key{r.Op, r.Path}, reply)
}

// validEntry returns the entry for a read, unless it is out of date.
func (c *Cache) validEntry(r *ReadKey) *Reply {
	k := key{r.Op, r.Path}
	c.mu.Lock()
	defer c.mu.Unlock()
	reply, isNew := c.newer[k]
	if !isNew {
		reply = c.older[k]
	}
	if reply == nil || reply.stat != r.Stat {
		return nil
	}
	if !isNew {
		c.put(k, reply)
	}
	return reply
}

// put adds a reply to the newer generation. mu is held.
func (c *Cache) put(k key, reply *Reply) {
	if replaced := c.newer[k]; replaced != nil {
		c.bytes -= sizeOf(k, replaced)
		delete(c.newer, k)
	}
	if c.bytes >= c.bytesMax {
		c.rotate()
	}
	delete(c.older, k)
	if c.newer == nil {
		c.newer = make(map[key]*Reply)
	}
	c.newer[k] = reply
	c.bytes += sizeOf(k, reply)
}

func sizeOf(k key, reply *Reply) int { return entryBytes + len(k.path) + len(reply.Body) }

// rotate drops the older generation. mu is held.
func (c *Cache) rotate() {
	c.older = c.newer
	c.newer = nil
	c.bytes = 0
}

// EvictUnused drops the replies that were not read since the previous call.
func (c *Cache) EvictUnused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rotate()
}

// Clear drops all replies. Call it when znodes can change although their Stats do not.
func (c *Cache) Clear() {
	c.EvictUnused()
	c.EvictUnused()
}

// Len returns the number of entries.
func (c *Cache) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.newer) + len(c.older)
}
