package subtree

import (
	"context"

	"github.com/zabkeeper/zabkeeper/client"
)

// comparison is how the tree differs from one node of the input.
type comparison struct {
	change *Change      // nil if the data is the same
	acl    []client.ACL // the existing node's ACL; nil if the node is missing
	err    error
}

// compareNodes compares a batch with the tree. It reads the ACLs first, because their replies include the length of the
// data. One request can then read the data of all small nodes, so an existing node costs little more than one read.
func (im *Import) compareNodes(ctx context.Context, batch []*input) []comparison {
	found, reads := make([]comparison, len(batch)), make([]client.Result, len(batch))
	im.pool.For(len(batch), func(i int) {
		read := &reads[i]
		read.Path = join(im.Root, batch[i].Path)
		found[i].acl, read.Stat, read.Err = readACL(ctx, im.session(), read.Path)
	})
	var small, others []*client.Result
	for i := range reads {
		switch read := &reads[i]; {
		case read.Err != nil:
		case im.hasMultiRead && read.Stat.DataLength <= smallBytesMax:
			small = append(small, read)
		default:
			others = append(others, read)
		}
	}
	if !im.readTogether(ctx, small) {
		others = append(others, small...)
	}
	im.pool.For(len(others), func(i int) {
		read := others[i]
		read.Data, read.Stat, read.Err = im.session().Get(ctx, read.Path)
	})
	for i, n := range batch {
		c := &found[i]
		c.change, c.err = compareData(im.Root, n, &reads[i])
		if reads[i].Err != nil {
			c.acl = nil
		}
	}
	return found
}

// smallBytesMax is the largest data that is read with a MultiRead. It keeps the data of a whole batch within one reply.
const smallBytesMax = 2 << 10

// readTogether fills in the results for these paths, and reports whether it has succeeded.
func (im *Import) readTogether(ctx context.Context, reads []*client.Result) bool {
	if len(reads) == 0 {
		return true
	}
	var request client.Reads
	for _, read := range reads {
		request.Get(read.Path)
	}
	results, err := im.session().MultiRead(ctx, &request)
	if err != nil {
		return false
	}
	for i, result := range results {
		reads[i].Data, reads[i].Stat, reads[i].Err = result.Data, result.Stat, result.Err
	}
	return true
}
