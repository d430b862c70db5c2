package shell

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// When a script stops, one of these phrases says whether its last line took effect. The user needs to know that to
// resume the script.
const (
	noEffect      = "that line had no effect"
	fullEffect    = "that line took effect"
	unknownEffect = "it is unknown whether that line took effect"
	partialEffect = "it is unknown how much of that line took effect"
)

// nonsenseMax is how many lines without a command may begin a script. Blank lines and comments do not count.
const nonsenseMax = 30

var errNoScript = fmt.Errorf("none of the first %d lines is a command, so this does not seem to be a script", nonsenseMax)

// runScript runs the lines of a script. Ctrl-C ends the script, and so does the loss of all servers, or of the output's reader.
func (sh *shell) runScript(ctx context.Context, in io.Reader) error {
	// Catch Ctrl-C between two commands, where it would otherwise end the process without a message. Do so only for a
	// regular file: while the shell is blocked on a pipe, Ctrl-C must still end the process.
	interrupts := make(chan os.Signal, 1)
	if isRegularFile(in) {
		signal.Notify(interrupts, os.Interrupt)
		defer signal.Stop(interrupts)
	}
	if out, ok := sh.Stdout.(*console.Output); ok && sh.link.active {
		out.OnClosedPipe(console.DiscardsText) // ZooKeeper's shell finishes its script
	} else if ok {
		out.OnClosedPipe(console.FailsWrite)
	}
	lines := scanLines(scriptReader{in})
	defer sh.ahead.stop()
	at := scriptPosition{line: 1}
	nonsense, hasCommand := 0, false
	for ; !sh.quit && lines.Scan(); at.line++ {
		if len(interrupts) > 0 {
			return console.Exit(console.StatusFailed, at.stopped(errInterrupted, noEffect))
		}
		sh.startReads(ctx, at.line, lines.Text(), lines.following)
		sh.early = sh.ahead.take(at.line)
		err := sh.execute(ctx, lines.Text())
		if status, reason := sh.reasonToStop(lines.Text(), err); reason != nil {
			return console.Exit(status, at.stopped(reason, effectOf(err)))
		}
		name, _ := cutWord(strings.TrimSpace(lines.Text()))
		hasCommand = hasCommand || commandNamed(name) != nil
		if !hasCommand && err != nil {
			nonsense++
		}
		if nonsense == nonsenseMax {
			return console.Exit(console.StatusFailed, at.stopped(errNoScript, noEffect))
		}
		if explained, ok := errors.AsType[*explainedError](err); ok && explained.unknown {
			at.unanswered = at.line
		}
	}
	err := lines.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		err = fmt.Errorf("it is longer than %d bytes", lineBytesMax)
	}
	if err != nil {
		return console.Exit(console.StatusFailed, at.stopped(fmt.Errorf("cannot read a line of the script: %w", err), noEffect))
	}
	return nil
}

// lineScanner is a scanner of lines that also shows what has arrived after the current one.
type lineScanner struct {
	*bufio.Scanner
	following []byte // valid until the next Scan
}

// scriptBufferBytes is how much of a script is read at once, if that much has arrived.
const scriptBufferBytes = 64 << 10

// scanLines splits a script or the input of a multi. If it has no newline at all, carriage returns end its lines;
// its first command would otherwise take all the others as its data. In any other input, a lone one is data.
func scanLines(in io.Reader) *lineScanner {
	lines := &lineScanner{Scanner: bufio.NewScanner(textfile.NewReader(in))}
	lines.Buffer(make([]byte, scriptBufferBytes), lineBytesMax)
	hasNewline := false
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		hasNewline = hasNewline || bytes.ContainsRune(data, '\n')
		if end := bytes.IndexByte(data, '\r'); atEOF && !hasNewline && end >= 0 {
			lines.following = nil
			return end + 1, data[:end], nil
		}
		advance, line, err := bufio.ScanLines(data, atEOF)
		lines.following = data[advance:]
		return advance, line, err
	})
	return lines
}

func isRegularFile(in io.Reader) bool {
	file, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}

// reasonToStop returns why a script must stop after a line that has ended with err. The reason is nil if the script
// continues.
func (sh *shell) reasonToStop(line string, err error) (status int, reason error) {
	name, _ := cutWord(line)
	switch {
	case errors.Is(sh.out.lost(), syscall.EPIPE):
		return console.StatusFailed, errors.New("the reader of the output has gone")
	case err == nil:
		return 0, nil
	case errors.Is(err, client.ErrNotSent) && errors.Is(err, context.DeadlineExceeded):
		return console.StatusNoServers, fmt.Errorf("no server could be reached for %v", sh.timeout)
	// The next lines may be meant as the input of the multi, as after "multi <<EOF". They must not run one by one.
	case name == "multi":
		return console.StatusFailed, errors.New("a multi has failed")
	case errors.Is(err, errInterrupted):
		return console.StatusFailed, errInterrupted
	// A later line may delete the original.
	case name == "cp", name == "mv":
		return console.StatusFailed, fmt.Errorf("%s has failed", name)
	// No later write could run either, and the link's exit status would be that of the last line, such as quit.
	case errors.Is(err, sh.refusedFlag):
		return console.StatusFailed, errors.New("the command line has a mistake")
	case sh.strict:
		return console.StatusFailed, errors.New("--strict stops at the first error")
	}
	return 0, nil
}

// scriptPosition is how far a script has run.
type scriptPosition struct {
	line       int
	unanswered int // the last earlier line whose write got no reply; 0 if there is none
}

// stopped returns the error for a script that stops at this position. It also names the last line whose write got no
// reply: a server usually dies during a write, but the script stops only at the following line.
func (p scriptPosition) stopped(reason error, effect string) error {
	if p.unanswered != 0 {
		effect += fmt.Sprintf("\nline %d got no answer; check whether it took effect before you resume", p.unanswered)
	}
	return fmt.Errorf("%w; the rest of the script was not run\nstopped at line %d; %s", reason, p.line, effect)
}

// unprintedError is the failure to print the result of a command that has succeeded.
type unprintedError struct{ error }

func (e *unprintedError) Unwrap() error { return e.error }

func effectOf(err error) string {
	if _, ok := errors.AsType[*unprintedError](err); ok || err == nil {
		return fullEffect
	}
	explained, hasRun := errors.AsType[*explainedError](err)
	switch {
	case hasRun && explained.partial:
		return partialEffect
	case hasRun && explained.unknown:
		return unknownEffect
	}
	return noEffect
}

// takesSeveralSteps reports whether a command may fail after it has changed something.
func (c *command) takesSeveralSteps(in *input) bool {
	switch c.name {
	case "set", "append", "delete", "edit", "mv", "multi":
		return false
	case "setAcl":
		return in.bool("recursive") || in.bool("stat")
	case "create", "put":
		return in.bool("parents")
	}
	return c.changesCluster()
}
