package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// trace prints the messages between the servers. It leaves out heartbeats and repetitions.
type trace struct {
	out     io.Writer
	printed map[string]bool // the messages that this section has already printed
}

// line is a message, or the same message from or to several servers.
type line struct {
	from, to []string
	message
}

type message struct {
	zxid    zxid.Zxid
	name    string
	meaning string
}

func (t *trace) section(title string) {
	_, _ = fmt.Fprintln(t.out, title)
	t.printed = map[string]bool{}
}

// record prints the packets of one tick.
func (t *trace) record(packets []packet) {
	var lines []line
	for _, p := range packets {
		m, from, to := describe(p), fmt.Sprint(p.from), fmt.Sprint(p.to)
		key := fmt.Sprint(from, " ", to, m)
		if m.meaning != "" && !t.printed[key] {
			t.printed[key] = true
			lines = merge(lines, line{[]string{from}, []string{to}, m})
		}
	}
	for _, l := range lines {
		_, _ = fmt.Fprintf(t.out, "%5s -> %-3s (%d,%d) %-23s %s\n", strings.Join(l.from, ","), strings.Join(l.to, ","),
			l.zxid.Epoch(), l.zxid.Counter(), l.name, l.meaning)
	}
}

// merge combines a line with an earlier one that has the same message, and the same sender or receiver. If there is no
// such line, it appends the new one.
func merge(lines []line, next line) []line {
	for i := range lines {
		switch l := &lines[i]; {
		case l.message != next.message:
		case slices.Equal(l.from, next.from):
			l.to = append(l.to, next.to...)
			return lines
		case slices.Equal(l.to, next.to):
			l.from = append(l.from, next.from...)
			return lines
		}
	}
	return append(lines, next)
}

var electionMeanings = map[election.Kind]string{
	election.Election:    "vote for me; my log ends here",
	election.LowerID:     "I rank lower; you may try to lead",
	election.HigherID:    "I rank higher, so give up",
	election.Coordinator: "a majority supports me",
}

var zabMeanings = map[zab.Kind]string{
	zab.FollowerInfo: "I follow you; my log ends here",
	zab.NewEpoch:     "promise to obey no earlier epoch",
	zab.AckEpoch:     "promised, on disk",
	zab.Truncate:     "we agree up to here; drop the rest",
	zab.Acknowledge:  "on my disk, up to here",
	zab.Commit:       "a majority has it; apply it",
}

// describe returns the message in a packet. Its meaning is empty if the packet is not worth printing.
func describe(p packet) message {
	if p.kind == electionMessage {
		return message{p.election.Last, p.election.Kind.String(), electionMeanings[p.election.Kind]}
	}
	if p.kind != zabMessage {
		return message{}
	}
	m := message{p.zab.Zxid, p.zab.Kind.String(), zabMeanings[p.zab.Kind]}
	switch p.zab.Kind {
	case zab.NewEpoch, zab.AckEpoch:
		m.zxid = zxid.New(p.zab.Epoch, 0)
	case zab.Acknowledge:
		if p.zab.Zxid.Epoch() != p.zab.Epoch { // a leader only counts records of its own epoch
			return message{}
		}
	case zab.Proposal:
		m.zxid, m.meaning = describeRecords(p.zab.Runs)
		if m.meaning != "" && p.zab.Commit >= m.zxid {
			m.meaning += "; committed"
		}
	default:
	}
	if p.lost && m.meaning != "" {
		m.meaning += " (never arrives)"
	}
	return m
}

// describeRecords returns the zxid of a proposal's last record, and what it asks to store.
func describeRecords(runs [][]byte) (last zxid.Zxid, meaning string) {
	// Decoding cannot fail, because zab.Core has encoded the records.
	records, _ := record.DecodeAll(slices.Concat(runs...), nil)
	var names []string
	for _, r := range records {
		last = r.Zxid
		switch r.Kind {
		case record.Transaction:
			names = append(names, fmt.Sprintf("%q", r.Body()))
		case record.Epoch:
			names = append(names, "epoch start")
		case record.Config:
			names = append(names, "the members")
		}
	}
	if names == nil {
		return 0, ""
	}
	return last, "store " + strings.Join(names, " and ")
}
