package subtree

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// The limits of a batch. Its changes fit into one transaction, also on servers that accept only short requests.
const (
	batchNodesMax = 256
	batchBytesMax = 64 << 10
)

// nodeBytesMax bounds the JSON of one node. A server can be set to accept at most 15 MiB of data, and JSON needs six bytes
// for a control character.
const nodeBytesMax = 6 * 16 << 20

var errTooLong = errors.New("it is longer than any server accepts")

// limitedReader fails with errTooLong once it has read up to the offset end.
type limitedReader struct {
	io.Reader
	read, end int64
}

func (r *limitedReader) Read(p []byte) (int, error) {
	if r.read == r.end {
		return 0, errTooLong
	}
	n, err := r.Reader.Read(p[:min(int64(len(p)), r.end-r.read)])
	r.read += int64(n)
	return n, err
}

// input is a node that was read.
type input struct {
	Node
	number int // 1 for the first one
}

// wrapError adds the node's number and path to err.
func (n *input) wrapError(err error) error {
	return fmt.Errorf("node %d of the input, %s: %w", n.number, cmp.Or(n.Path, "unreadable"), err)
}

// reader reads exported nodes in batches.
type reader struct {
	in    *limitedReader
	json  *json.Decoder
	count int
	next  *input // read already, but not part of the last batch
}

func newReader(in io.Reader) *reader {
	b := &limitedReader{Reader: in}
	r := &reader{in: b, json: json.NewDecoder(b)}
	r.json.DisallowUnknownFields()
	return r
}

// batch returns the next nodes, none at the end of the input, and an error if what follows cannot be read. No path is in a batch twice: the second node
// must be compared with what the first one has changed.
func (r *reader) batch() ([]*input, error) {
	var batch []*input
	paths, start := map[string]bool{}, r.json.InputOffset()
	for len(batch) < batchNodesMax && r.json.InputOffset()-start < batchBytesMax {
		n := r.next
		if r.next = nil; n == nil {
			var err error
			if n, err = r.node(); n == nil {
				return batch, err
			}
		}
		if paths[n.Path] {
			r.next = n
			break
		}
		paths[n.Path] = true
		batch = append(batch, n)
	}
	return batch, nil
}

// node returns the next node, or nil at the end of the input and after an error.
func (r *reader) node() (*input, error) {
	r.count++
	n := &input{number: r.count}
	r.in.end = r.json.InputOffset() + nodeBytesMax
	var kind *json.UnmarshalTypeError
	switch err := r.json.Decode(&n.Node); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case errors.As(err, &kind):
		return nil, n.wrapError(fmt.Errorf("%w: it has a JSON %s where 'zabkeeper export' writes something else", ErrInput, kind.Value))
	case err != nil:
		return nil, n.wrapError(fmt.Errorf("%w: %w", ErrInput, err))
	}
	return n, nil
}
