package cli

import (
	"bufio"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUndoAsksOnOneScreen(t *testing.T) {
	s := newUndoSite(t)
	const path = "/app/config/with/a/name/that/is/too/long/for/one/line"
	s.sessions("create -p "+path, strings.Repeat("set "+path+" old;", 12)+"set "+path+" good", "set "+path+" wrong", "set "+path+" worse")
	user, program := openTerminal(t)
	status := make(chan int, 1)
	go func() {
		status <- Execute([]string{"undo", path, "--server", s.address}, program, program, program)
		_ = program.Close()
	}()
	screen := bufio.NewReader(user)
	answer := func(text string) (shown string) {
		shown, err := screen.ReadString(']')
		require.NoError(t, err, shown)
		_, err = user.WriteString(text + "\n")
		require.NoError(t, err)
		return shown
	}
	list, height := answer("2"), 0
	for line := range strings.SplitSeq(list, "\r\n") {
		height += 1 + len(line)/80
	}
	assert.Less(t, height, 24, list)
	assert.Contains(t, answer("y"), "set "+path)
	assert.Zero(t, <-status)
	assert.Equal(t, "good\n", s.sessions("get "+path))
}
