package wire

// LinearizableRequest is the record of OpLinearizable: a read operation and its record. The
// reply is that of the read.
type LinearizableRequest struct {
	Op   OpCode
	Body []byte
}

// Append appends the record.
func (l *LinearizableRequest) Append(dst []byte) []byte {
	return append(AppendInt(dst, int32(l.Op)), l.Body...)
}

// Decode reads the record. The rest of the input is the record of the read.
func (l *LinearizableRequest) Decode(r *Reader) { l.Op, l.Body = OpCode(r.Int()), r.Rest() }

// PageStats asks for the Stat of every child in a page.
const PageStats int32 = 1

// PageKinds is a flag that is used together with PageStats. It asks the server to put each child's kind into the field
// EphemeralOwner of the child's Stat. That field is then 0 for a persistent znode, the time to live in milliseconds for
// a TTL znode, or one of the PageKind constants.
const PageKinds int32 = 2

// The kinds of PageKinds.
const (
	PageKindEphemeral int64 = -1
	PageKindContainer int64 = -2
)

// ListPageRequest is the record of OpListPage. It asks for the children of Path whose names begin with Prefix, and sort
// after the name in the field After. Limit is the maximum number of children; 0 means as many as fit into a reply.
type ListPageRequest struct {
	Path, Prefix, After []byte
	Limit, Flags        int32
}

// Append appends the record.
func (l *ListPageRequest) Append(dst []byte) []byte {
	dst = AppendBuffer(AppendBuffer(AppendBuffer(dst, l.Path), l.Prefix), l.After)
	return AppendInt(AppendInt(dst, l.Limit), l.Flags)
}

// Decode reads the record.
func (l *ListPageRequest) Decode(r *Reader) {
	l.Path, l.Prefix, l.After = r.Buffer(), r.Buffer(), r.Buffer()
	l.Limit, l.Flags = r.Int(), r.Int()
}

// PageEntry is one child. It has a Stat if the client requested it and may read the child.
type PageEntry struct {
	Name    []byte
	HasStat bool
	Stat    Stat
}

// pageEntryBytesMin is the size of an entry with an empty name and no Stat.
const pageEntryBytesMin = 5

// Decode reads the record.
func (e *PageEntry) Decode(r *Reader) {
	e.Name, e.HasStat, e.Stat = r.Buffer(), r.Bool(), Stat{}
	if e.HasStat {
		e.Stat.Decode(r)
	}
}

// PageEntries is a vector of entries in its encoded form. It is checked when it is decoded.
type PageEntries struct {
	raw   []byte
	count int32
}

// Len returns the number of entries.
func (p PageEntries) Len() int { return max(0, int(p.count)) }

// All iterates over the entries in order. Names alias the decoded input.
func (p PageEntries) All(yield func(*PageEntry) bool) {
	r := NewReader(p.raw)
	var e PageEntry
	for range p.Len() {
		if e.Decode(&r); !yield(&e) {
			return
		}
	}
}

// ListPageResponse answers OpListPage. More is true if there are further children; Stat is the parent's.
type ListPageResponse struct {
	Entries PageEntries
	More    bool
	Stat    Stat
}

// Append appends the record.
func (l *ListPageResponse) Append(dst []byte) []byte {
	dst = append(AppendInt(dst, l.Entries.count), l.Entries.raw...)
	return l.Stat.Append(AppendBool(dst, l.More))
}

// Decode reads the record.
func (l *ListPageResponse) Decode(r *Reader) {
	n := r.count(pageEntryBytesMin)
	start := r.rest
	var e PageEntry
	for i := int32(0); i < n && !r.bad; i++ {
		e.Decode(r)
	}
	l.Entries = PageEntries{}
	if !r.bad {
		l.Entries = PageEntries{raw: start[:len(start)-len(r.rest)], count: n}
	}
	l.More = r.Bool()
	l.Stat.Decode(r)
}

// DeleteRecursiveRequest is the record of OpDeleteRecursive. Version is the version that the node at Path must have; -1
// means any. Limit is the maximum number of nodes to delete; 0 means DeleteLimitDefault. The reply is an IntResponse
// with the number of deleted nodes.
type DeleteRecursiveRequest struct {
	Path           []byte
	Version, Limit int32
}

// The limits of DeleteRecursiveRequest. DeleteLimitMax bounds how long one transaction keeps every server busy.
const (
	DeleteLimitDefault = 1000
	DeleteLimitMax     = 50_000
)

// Append appends the record.
func (d *DeleteRecursiveRequest) Append(dst []byte) []byte {
	return AppendInt(AppendInt(AppendBuffer(dst, d.Path), d.Version), d.Limit)
}

// Decode reads the record.
func (d *DeleteRecursiveRequest) Decode(r *Reader) {
	d.Path, d.Version, d.Limit = r.Buffer(), r.Int(), r.Int()
}

// CreateParentsResponse answers OpCreateParents: the new node, and how many parents were created for it.
type CreateParentsResponse struct {
	Path    []byte
	Stat    Stat
	Parents int32
}

// Decode reads the record.
func (c *CreateParentsResponse) Decode(r *Reader) {
	c.Path = r.Buffer()
	c.Stat.Decode(r)
	c.Parents = r.Int()
}

// CheckCzxidRequest is the record of OpCheckCzxid. It checks that transaction Czxid created the
// current node, and that the node has this Version; -1 means any.
type CheckCzxidRequest struct {
	Path    []byte
	Czxid   int64
	Version int32
}

// Append appends the record.
func (c *CheckCzxidRequest) Append(dst []byte) []byte {
	return AppendInt(AppendLong(AppendBuffer(dst, c.Path), c.Czxid), c.Version)
}

// Decode reads the record.
func (c *CheckCzxidRequest) Decode(r *Reader) {
	c.Path, c.Czxid, c.Version = r.Buffer(), r.Long(), r.Int()
}

// ReplyLimit is the record of OpSetReplyLimit, with the longest frame payload that the client
// accepts. The reply has the limit in force. 0 means no limit.
type ReplyLimit struct{ Bytes int32 }

// ReplyLimitMin is the smallest limit: errors and small replies always fit.
const ReplyLimitMin = 1024

// Append appends the record.
func (l *ReplyLimit) Append(dst []byte) []byte { return AppendInt(dst, l.Bytes) }

// Decode reads the record.
func (l *ReplyLimit) Decode(r *Reader) { l.Bytes = r.Int() }
