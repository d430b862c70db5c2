package node

import (
	"bytes"
	"context"

	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// newTop returns the server behind 'zabkeeper top', which reports on clients to operators. It may be used once the transport
// has started.
func (n *Node) newTop() *top.Server {
	ask := func(ctx context.Context, to zxid.ServerID, question []byte) ([]byte, error) {
		return n.transport.Ask(ctx, to, question)
	}
	return top.NewServer(top.Options{
		ID:      n.opt.ID,
		Engine:  n.engine,
		State:   n.state,
		Clients: n.clients,
		Ask:     ask,
		Log:     n.log,
	})
}

// untilStopped calls f with a context that ends when the server stops.
func (n *Node) untilStopped(f func(context.Context)) {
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

// answerWord answers a four-letter word; see clients.Options.Word. A complete "oper" request for top, which may contain a
// login, goes to n.top. The monitor answers everything else.
func (n *Node) answerWord(c *clients.Conn, word string, rest []byte) (reply string, more int) {
	request, isTop := bytes.CutPrefix(rest, []byte(" "+top.Command+" "))
	request, _, complete := bytes.Cut(request, []byte("\n"))
	if word != "oper" || !isTop || !complete {
		return n.monitor.Word(c, word, rest)
	}
	n.untilStopped(func(ctx context.Context) { reply = n.top.Operate(ctx, c, string(request)) })
	return reply, 0
}
