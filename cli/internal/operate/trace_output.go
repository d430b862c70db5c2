package operate

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/tracing"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// traceOutput prints the messages to standard output. Notes on which servers are being traced go to standard error.
type traceOutput struct {
	env    *cluster.Environment
	format console.Format
	layout traceLayout

	problems map[uint32]string // by server, as last reported; nil at the start, and during an outage
}

// tracedMessage is a message as 'trace -o json' prints it.
type tracedMessage struct {
	Time         string            `json:"time"`
	From         uint32            `json:"from"`
	To           uint32            `json:"to"`
	Message      string            `json:"message"`
	Zxid         string            `json:"zxid"`
	Epoch        uint32            `json:"epoch"`
	Counter      uint32            `json:"counter"`
	Transactions int               `json:"transactions,omitempty"`
	Operations   []tracedOperation `json:"operations,omitempty"`
	Cut          bool              `json:"more_operations,omitempty"`
}

type tracedOperation struct {
	Op    string `json:"op"`
	Path  string `json:"path,omitempty"`
	Multi bool   `json:"multi,omitempty"`
	Zxid  string `json:"zxid,omitempty"`
}

func tracedMessageOf(m *tracing.Message) tracedMessage {
	z := zxid.Zxid(m.Zxid)
	traced := tracedMessage{
		Time:         time.Unix(0, m.TimeNs).UTC().Format("2006-01-02T15:04:05.000000Z"),
		From:         m.From,
		To:           m.To,
		Message:      m.Name,
		Zxid:         z.String(),
		Epoch:        uint32(z.Epoch()),
		Counter:      z.Counter(),
		Transactions: m.Transactions,
		Cut:          m.Cut,
	}
	for _, o := range m.Operations {
		operation := tracedOperation{Op: o.Op, Path: o.Path, Multi: o.Multi}
		if o.Zxid != 0 {
			operation.Zxid = zxid.Zxid(o.Zxid).String()
		}
		traced.Operations = append(traced.Operations, operation)
	}
	return traced
}

func (o *traceOutput) printMessages(messages []tracing.Message) error {
	if len(messages) == 0 {
		return nil
	}
	if o.format == console.Text {
		_, err := io.WriteString(o.env.Stdout, o.layout.Text(messages))
		return err
	}
	var text bytes.Buffer
	for i := range messages {
		if err := o.format.Write(&text, tracedMessageOf(&messages[i])); err != nil {
			return err
		}
	}
	_, err := text.WriteTo(o.env.Stdout)
	return err
}

// printMissed writes to standard output, so that a saved trace shows its gaps.
func (o *traceOutput) printMissed(count uint64) error {
	switch {
	case count == 0:
		return nil
	case o.format != console.Text:
		return o.format.Write(o.env.Stdout, map[string]uint64{"missed": count})
	}
	_, err := fmt.Fprintf(o.env.Stdout, "-- missed %s, because this trace fell behind\n", wording.Plural(int(count), "message"))
	return err
}

// printServers reports which servers are being traced. The first call names all of them, and later calls report only
// changes.
func (o *traceOutput) printServers(batches []tracing.Batch) {
	isFirst := o.problems == nil
	if isFirst {
		o.printStart(batches)
	}
	problems := map[uint32]string{}
	for i := range batches {
		b := &batches[i]
		problems[b.Server] = b.Problem
		before, known := o.problems[b.Server]
		number := serverzero.Shown(b.Server, o.layout.HasZero)
		switch {
		case known && b.Problem == before:
		case b.Problem != "" && before == "":
			o.env.SayTime("server %d: %s", number, wording.PrintableLine(b.Problem))
		case b.Problem == "" && !isFirst:
			o.env.SayTime("tracing server %d", number)
		}
	}
	o.problems = problems
}

func (o *traceOutput) printStart(batches []tracing.Batch) {
	var numbers []string
	for i := range batches {
		if b := &batches[i]; b.Problem == "" {
			numbers = append(numbers, fmt.Sprint(serverzero.Shown(b.Server, o.layout.HasZero)))
		}
	}
	list := strings.Join(numbers, ", ")
	switch {
	case len(batches) == 1:
		o.env.SayTime("tracing server %s, which has no other members to send messages to", list)
	case len(numbers) == 1:
		o.env.SayTime("tracing server %s", list)
	default:
		o.env.SayTime("tracing servers %s", list)
	}
}

func (o *traceOutput) printOutage(cause error) {
	if o.problems != nil {
		o.env.SayTime("the trace has lost its server, and keeps trying: %v", cause)
	}
	o.problems = nil
}
