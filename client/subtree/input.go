package subtree

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/wire"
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

// source counts the lines of an input. It fails with errTooLong once it has read up to the offset in its field 'end'.
type source struct {
	io.Reader
	read, end int64
	lineEnds  int
	uncounted bytes.Buffer // the last bytes that were read
}

func (s *source) Read(p []byte) (int, error) {
	if s.read == s.end {
		return 0, errTooLong
	}
	n, err := s.Reader.Read(p[:min(int64(len(p)), s.end-s.read)])
	s.read += int64(n)
	s.uncounted.Write(p[:n])
	return n, err
}

// lineAt returns the number of the line that has the byte at an offset. The offsets of the calls must not decrease.
func (s *source) lineAt(offset int64) int {
	before := s.uncounted.Next(s.uncounted.Len() - int(s.read-offset))
	s.lineEnds += bytes.Count(before, []byte("\n"))
	return s.lineEnds + 1
}

// input is a node that was read.
type input struct {
	Node
	line      int
	announced bool         // it comes after FirstLine
	acl       []client.ACL // nil if the input does not say which ACL the node has
}

func (n *input) data() []byte {
	if n.Text != nil {
		return []byte(*n.Text)
	}
	return n.Bytes
}

// matches reports whether an import leaves a znode with this data as it is.
func (n *input) matches(stored []byte) bool {
	data := n.data()
	if len(stored) > 0 || len(data) > 0 {
		return bytes.Equal(stored, data)
	}
	// Empty data and no data count as equal for the top znode, because that is often the root, or was created only to
	// receive the import. An export without FirstLine may have empty data in place of none.
	return sameData(stored, data) || n.Path == "/" || stored == nil && !n.announced
}

// isProtectedValue reports whether the node has data that not everyone may read.
func (n *input) isProtectedValue() bool {
	hasData := len(n.Bytes) > 0 || n.Text != nil && *n.Text != ""
	return hasData && len(n.ACL) > 0 && !everyoneCanRead(n.acl)
}

// check returns what is wrong with the node's fields, and parses its ACL.
func (n *input) check() error {
	switch {
	case wire.CheckPath(n.Path) != wire.OK:
		return errors.New(`"path" must be a valid path that begins with a slash, such as "/name", or "/" for the top`)
	case n.Text != nil && n.Bytes != nil:
		return errors.New(`it has both "text" and "bytes"; remove one`)
	case n.Counter != nil && (*n.Counter < 0 || *n.Counter > math.MaxInt32):
		return fmt.Errorf(`"counter" must be between 0 and %d`, math.MaxInt32)
	case n.TTLMs < 0 || n.TTLMs > wire.TTLMsMax:
		return fmt.Errorf(`"ttl_ms" must be between 1 and %d, or 0 for none`, wire.TTLMsMax)
	}
	for _, text := range n.ACL {
		entry, err := wire.ParseACL(text)
		if err != nil {
			return err
		}
		n.acl = append(n.acl, entry)
	}
	return nil
}

// wrapError adds the node's line and path to err.
func (n *input) wrapError(err error) error {
	err = errortext.InWords(err)
	if n.Path == "" {
		return fmt.Errorf("line %d of the input: %w", n.line, err)
	}
	return fmt.Errorf("line %d of the input, %s: %w", n.line, n.Path, err)
}

// unusableError is an ErrInput whose text says all that people need.
type unusableError string

func (e unusableError) Error() string { return string(e) }

func (unusableError) Unwrap() error { return ErrInput }

// reader reads exported nodes, and checks each line and the marks that enclose them.
type reader struct {
	in   *source
	json *jsontext.Decoder
	mark string // the last one that was read
	line int    // of the last node or mark
	last line   // reused, because an input can have millions

	strict      *strictCheck              // may be nil
	checkOrigin func(origin string) error // may be nil
}

func newReader(in io.Reader) *reader {
	s := &source{Reader: in}
	return &reader{in: s, json: jsontext.NewDecoder(s, json.RejectUnknownMembers(true),
		// People write inputs too, with other tools: in capitals, with the line breaks of the program base64, or with bytes as numbers.
		json.MatchCaseInsensitiveNames(true), jsonv1.MatchCaseSensitiveDelimiter(true),
		jsonv1.ParseBytesWithLooseRFC4648(true), jsonv1.FormatBytesWithLegacySemantics(true), jsontext.AllowInvalidUTF8(true))}
}

// batch returns the next nodes, or none at the end of the input. If the input after these nodes cannot be read, it also
// returns an error.
func (r *reader) batch() (batch []*input, _ error) {
	for start := r.json.InputOffset(); len(batch) < batchNodesMax && r.json.InputOffset()-start < batchBytesMax || len(batch) == 0; {
		n, err := r.node()
		if n == nil {
			return batch, err
		}
		batch = append(batch, n)
	}
	return batch, nil
}

// node returns the next node, or nil at the end of the input and after an error.
func (r *reader) node() (*input, error) {
	for {
		n := new(input)
		l, err := r.decode(n)
		switch {
		case errors.Is(err, io.EOF):
			return nil, r.checkEnd()
		case err != nil:
			return nil, n.wrapError(err)
		}
		r.line = n.line
		if l.Export == nil && l.Origin == nil {
			if err := r.checkNode(n); err != nil {
				return nil, n.wrapError(err)
			}
			return n, nil
		}
		if err := r.checkMark(l); err != nil {
			return nil, n.wrapError(err)
		}
		r.mark = *l.Export
		if r.strict != nil && r.mark == markBegin {
			r.strict.beginExport()
		}
		if origin := l.Origin; origin != nil && *origin != "/" && r.checkOrigin != nil {
			if err := r.checkOrigin(*origin); err != nil {
				return nil, err
			}
		}
	}
}

// decode reads the next line. It also stores the line's number, and the fields of a node, in n.
func (r *reader) decode(n *input) (*line, error) {
	r.in.end = r.json.InputOffset() + nodeBytesMax
	r.json.PeekKind() // reads beyond the white space
	n.line = r.in.lineAt(r.in.read - int64(len(bytes.TrimLeft(r.json.UnreadBuffer(), " \t\r\n"))))
	r.last = line{}
	err := json.UnmarshalDecode(r.json, &r.last)
	n.Node = r.last.node()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, explainJSON(err)
	}
	return &r.last, err
}

func (r *reader) checkNode(n *input) error {
	if r.mark == markEnd {
		return unusableError("it comes after " + LastLine + "; move it before that line")
	}
	n.announced = r.mark == markBegin
	if err := n.check(); err != nil {
		return fmt.Errorf("%w: %w", ErrInput, err)
	}
	if r.strict != nil {
		return r.strict.check(n)
	}
	return nil
}

func (r *reader) checkMark(l *line) error {
	var mark string
	if l.Export != nil {
		mark = *l.Export
	}
	switch origin := l.Origin; {
	case origin != nil && mark != markBegin:
		return unusableError(`only the first line of an export can have the field "origin"`)
	case origin != nil && wire.CheckPath(*origin) != wire.OK:
		return unusableError(`"origin" must be a valid path that begins with a slash`)
	case mark != markBegin && mark != markEnd, l.Path != "":
		return unusableError(`only the lines ` + FirstLine + ` and ` + LastLine + ` can have the field "export"`)
	case mark == markBegin && r.mark == markBegin:
		return unusableError("another export begins here, but the one before it is incomplete, because it lacks " + LastLine)
	case mark == markEnd && r.mark != markBegin:
		return unusableError("an export ends here, but its beginning, " + FirstLine + ", is missing; a filter must keep both lines, or drop both")
	}
	return nil
}

func (r *reader) checkEnd() error {
	if r.mark != markBegin {
		return nil
	}
	return unusableError(fmt.Sprintf("the export is incomplete: it ends after line %d, without %s; export it again; "+
		"if a filter has dropped that line, let it keep the line, or drop the first line too", r.line, LastLine))
}
