package shell

import (
	"bytes"
	"context"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

// scopeOf returns the scope of a command that has the flag -r.
func scopeOf(recursive bool) remote.Scope {
	if recursive {
		return remote.Scope{}
	}
	return remote.Scope{Levels: 1}
}

// lineResult is a long result with one line for each node.
type lineResult struct {
	sh     *shell
	text   bytes.Buffer
	values []any
}

func (sh *shell) newLines() *lineResult { return &lineResult{sh: sh, values: []any{}} }

func (l *lineResult) add(text string, value any) {
	if l.sh.format != console.Text {
		l.values = append(l.values, value)
		return
	}
	l.text.WriteString(text)
	l.text.WriteByte('\n')
}

// flush prints the new lines. In two cases the entries stay for the final result instead: if the output is JSON or YAML, and at the
// prompt, which shows long results in a pager.
func (l *lineResult) flush() (err error) {
	if l.sh.mode != interactive {
		_, err = l.text.WriteTo(l.sh.out)
	}
	return err
}

// walk lets the function 'add' add the lines of each node, and prints them before it waits for the server again. A write for each line
// would cost more than the walk.
func (l *lineResult) walk(ctx context.Context, path string, s remote.Scope, add func(*remote.Node)) (result, error) {
	err := l.sh.walk(ctx, path, s, func(n *remote.Node) error {
		if add(n); n.NextIsRead {
			return nil
		}
		return l.flush()
	})
	return l.result(), err
}

func (l *lineResult) result() result { return result{l.text.String(), l.values} }

// walk is remote.Walk in the shell's session. It reports the nodes that it may not read.
func (sh *shell) walk(ctx context.Context, path string, s remote.Scope, visit func(*remote.Node) error) error {
	return remote.Walk(ctx, sh.client, path, s, func(n *remote.Node) error {
		if n.Denied {
			sh.skipUnreadable(n.Path)
		}
		return visit(n)
	})
}
