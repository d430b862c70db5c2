package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// ErrLines says that the given lines are not the output of "zabkeeper history -o json".
var ErrLines = errors.New("not the history of a server")

// entry is a line of a server's history.
type entry struct {
	Op      string
	Zxid    string
	Session string
	step
	Ops []step

	zxid    int64
	session int64
	text    string
}

type step struct {
	Op   string
	Path string
	Data []byte
}

// CheckAgainst compares the record with a server's log. The lines are the output of "zabkeeper history -o json --values", taken
// after the server has logged everything. Every acknowledged write must be there once, with the zxid of its reply, and
// a write of unknown outcome at most once. There must be no other writes to the load's znodes. The order must respect
// real time. Unlike Check, CheckAgainst can also test the order of writes whose replies had no zxid, except for
// deletions. Writes before the first line are ignored.
func (h *History) CheckAgainst(lines []string) error {
	a := &matcher{history: h, at: map[int64]*entry{}, count: map[string]int{}, requests: map[string]int{},
		last: map[string]*entry{}}
	if err := a.read(lines); err != nil {
		return err
	}
	all := h.all()
	for _, o := range all {
		if o.kind.writes() {
			a.requests[o.key()]++
		}
	}
	for _, e := range a.entries {
		if key, ours := e.key(h.root); ours && a.count[key] > a.requests[key] {
			return fmt.Errorf("%w: %d transactions for %d requests: %s", ErrViolation, a.count[key], a.requests[key], e.text)
		}
	}
	for _, o := range all {
		if o.kind.writes() && o.ok() {
			if err := a.find(o); err != nil {
				return err
			}
		}
	}
	return checkOrderBy(all, a.zxidOfWrite)
}

// matcher matches requests with transactions.
type matcher struct {
	history  *History
	entries  []*entry
	first    int64             // the zxid of the first entry
	at       map[int64]*entry  // by zxid
	count    map[string]int    // transactions by key
	requests map[string]int    // requests by key
	last     map[string]*entry // the last transaction by key
}

func (a *matcher) read(lines []string) error {
	last := int64(-1)
	for i, line := range lines {
		e := &entry{text: line}
		if err := json.Unmarshal([]byte(line), e); err != nil {
			return fmt.Errorf("%w: line %d: %w", ErrLines, i+1, err)
		}
		var err error
		if e.zxid, err = strconv.ParseInt(e.Zxid, 0, 64); err != nil {
			return fmt.Errorf("%w: line %d: %w", ErrLines, i+1, err)
		}
		if session, err := strconv.ParseUint(e.Session, 0, 64); err == nil {
			e.session = int64(session)
		}
		if e.zxid <= last {
			return fmt.Errorf("%w: zxid 0x%x comes after 0x%x: %s", ErrViolation, e.zxid, last, line)
		}
		if i == 0 {
			a.first = e.zxid
		}
		last = e.zxid
		a.entries = append(a.entries, e)
		a.at[e.zxid] = e
		if key, ours := e.key(a.history.root); ours {
			a.count[key]++
			a.last[key] = e
		}
	}
	return nil
}

// find checks that an acknowledged write has its transaction.
func (a *matcher) find(op *operation) error {
	if op.zxid == 0 {
		if a.history.isCoveredFrom(a.first) && a.count[op.key()] == 0 {
			return violation("an acknowledged write is in no transaction", op)
		}
		return nil
	}
	if op.zxid < a.first {
		return nil
	}
	e := a.at[op.zxid]
	if e == nil {
		return violation("an acknowledged write is not at its zxid", op)
	}
	if key, _ := e.key(a.history.root); key != op.key() || op.session != 0 && e.session != op.session {
		return violation("another transaction has the zxid of an acknowledged write: "+e.text, op)
	}
	return nil
}

// isCoveredFrom reports whether a log that begins at this zxid contains all writes of the record.
func (h *History) isCoveredFrom(first int64) bool {
	for _, journal := range h.journals {
		for _, o := range journal {
			if o.kind.isRequest() && o.zxid > 0 && o.zxid < first {
				return false
			}
		}
	}
	return true
}

// zxidOfWrite returns the zxid of a write, from its reply or its transaction. It is unknown for a deletion without a zxid in
// the reply, because deletions of one path have the same key.
func (a *matcher) zxidOfWrite(o *operation) int64 {
	if o.zxid != 0 || !o.kind.writes() || o.kind == kindDelete {
		return o.zxid
	}
	if e := a.last[o.key()]; e != nil {
		return e.zxid
	}
	return 0
}

// key describes what a transaction does. Each value is written only once, so a key belongs to one request, except for
// deletions. The second result says whether the transaction belongs to the load.
func (e *entry) key(root string) (key string, ours bool) {
	e.step.Op = e.Op
	if e.Op != "multi" {
		return e.step.key(), e.Path == root || strings.HasPrefix(e.Path, root+"/")
	}
	for _, s := range e.Ops {
		key += s.key()
		ours = ours || strings.HasPrefix(s.Path, root+"/")
	}
	return key, ours
}

func (s step) key() string {
	op := s.Op
	if strings.HasPrefix(op, "create") {
		op = "create"
	}
	return stepKey(op, s.Path, string(s.Data))
}

func stepKey(op, path, data string) string { return fmt.Sprintf("%s %s %q;", op, path, data) }

// key returns the key of a write's transaction.
func (o *operation) key() string {
	switch o.kind {
	case kindCreate, kindSequence:
		return stepKey("create", o.path, o.value)
	case kindSet:
		return stepKey("setData", o.path, o.value)
	case kindDelete:
		return stepKey("delete", o.path, "")
	case kindOpenBank:
		return stepKey("create", o.path, o.value) + stepKey("create", o.path2, o.value2)
	case kindTransfer:
		return stepKey("setData", o.path, o.value) + stepKey("setData", o.path2, o.value2)
	case kindFencedWrite:
		return stepKey("check", o.path2, "") + stepKey("setData", o.path, o.value)
	}
	return ""
}
