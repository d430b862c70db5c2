package subtree

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree/internal/spool"
	"github.com/zabkeeper/zabkeeper/wire"
)

// aclNumber is an index of changeList.acls.
type aclNumber uint32

// The ACLs that every changeList has.
const (
	noACL aclNumber = iota
	openACL
)

// changeList keeps the changes of a plan outside memory, until all of the input has been checked.
type changeList struct {
	root   string
	spool  *spool.Spool
	out    *bufio.Writer
	record []byte // reused

	acls       [][]client.ACL
	aclNumbers map[string]aclNumber
}

func newChangeList(root string) *changeList {
	s := spool.New()
	return &changeList{
		root:       root,
		spool:      s,
		out:        bufio.NewWriterSize(s, batchBytesMax),
		acls:       [][]client.ACL{noACL: nil, openACL: client.OpenACL()},
		aclNumbers: map[string]aclNumber{},
	}
}

func (l *changeList) close() { l.spool.Close() }

// number returns the same number for equal ACLs.
func (l *changeList) number(acl []client.ACL) aclNumber {
	switch {
	case acl == nil:
		return noACL
	case isOpen(acl):
		return openACL
	}
	key := strings.Join(formatACL(acl), "\n")
	number, known := l.aclNumbers[key]
	if !known {
		number = aclNumber(len(l.acls))
		l.acls = append(l.acls, acl)
		l.aclNumbers[key] = number
	}
	return number
}

// add appends a create or an update.
func (l *changeList) add(c *Change) error {
	b := wire.AppendInt(l.record[:0], 0) // the length
	b = wire.AppendString(b, c.node.Path)
	b = wire.AppendLong(b, int64(c.node.line))
	b = wire.AppendBool(b, c.node.announced)
	b = wire.AppendInt(b, int32(l.number(c.node.acl)))
	b = wire.AppendBuffer(b, c.After)
	b = wire.AppendLong(b, c.node.TTLMs)
	b = wire.AppendBool(b, c.Create)
	b = wire.AppendBuffer(b, c.Before)
	b = wire.AppendInt(b, c.Version)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	l.record = b
	_, err := l.out.Write(b)
	return err
}

// forEach calls fn for the changes, in the order in which they were added.
func (l *changeList) forEach(fn func(*Change) error) error {
	if err := l.out.Flush(); err != nil {
		return err
	}
	in := bufio.NewReaderSize(l.spool.Reader(), batchBytesMax)
	var length [4]byte
	for {
		if _, err := io.ReadFull(in, length[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		record := make([]byte, binary.BigEndian.Uint32(length[:]))
		if _, err := io.ReadFull(in, record); err != nil {
			return err
		}
		if err := fn(l.decode(record)); err != nil {
			return err
		}
	}
}

func (l *changeList) decode(record []byte) *Change {
	r := wire.NewReader(record)
	n := &input{Path: string(r.Buffer())}
	n.line = int(r.Long())
	n.announced = r.Bool()
	n.acl = l.acls[r.Int()]
	n.Bytes = r.Buffer()
	n.TTLMs = r.Long()
	if creates := r.Bool(); creates {
		return newCreate(l.root, n)
	}
	c := &Change{Path: join(l.root, n.Path), After: n.Bytes, node: n}
	c.Before = r.Buffer()
	c.Version = r.Int()
	return c
}
