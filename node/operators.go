package node

import (
	"bytes"
	"context"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/topserver"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// newTopServer returns the server behind 'zabkeeper top', which reports on clients to operators. It may be used once the transport
// has started.
func (n *Node) newTopServer() *topserver.Server {
	ask := func(ctx context.Context, to zxid.ServerID, question []byte) ([]byte, error) {
		return n.transport.Request(ctx, to, question)
	}
	var inForce func() []inforce.Setting
	if n.opt.InForce != nil {
		inForce = n.settingsInForce
	}
	return topserver.NewServer(topserver.Options{
		ID:      n.opt.ID,
		Engine:  n.engine,
		State:   n.state,
		Clients: n.clients,
		Ask:     ask,
		Command: func(c *clients.Conn, line string) string { return n.monitor.RunOperatorCommand(c, line) },
		InForce: inForce,
		Log:     n.log,
	})
}

// SessionReporter returns what this server knows about sessions, for the web page.
func (n *Node) SessionReporter() top.Sessions { return n.top }

// callWithStopContext calls f with a context that ends when the server stops.
func (n *Node) callWithStopContext(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-n.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	f(ctx)
}

// healthWords are the four-letter words of probes, load balancers and 'zabkeeper status'. They show no znodes and no
// clients, so they need no TLS where only some clients do.
var healthWords = []string{"ruok", "srvr", "isro", "mntr", "self", "roll"}

// answerFourLetterWord answers a four-letter word; see clients.Options.Word. A complete "oper" request for top, which may contain a
// login, goes to n.top. The monitor answers everything else.
func (n *Node) answerFourLetterWord(c *clients.Conn, word string, rest []byte) (reply string, more int) {
	if word != "oper" && !slices.Contains(healthWords, word) { // oper has refusals of its own
		if refusal := c.ConnectRefusal(); refusal != nil {
			return "refused: " + refusal.Cause + "\n", 0
		}
	}
	request, isTop := bytes.CutPrefix(rest, []byte(" "+top.Command+" "))
	request, _, complete := bytes.Cut(request, []byte("\n"))
	if word != "oper" || !isTop || !complete {
		return n.monitor.AnswerFourLetterWord(c, word, rest)
	}
	n.callWithStopContext(func(ctx context.Context) { reply = n.top.HandleAdminRequest(ctx, c, string(request)) })
	return reply, 0
}
