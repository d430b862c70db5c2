package server

import (
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

const (
	// fileCheckPause follows each reading, because a client needs no login to ask for one.
	fileCheckPause = 100 * time.Millisecond
	// fileCheckTimeout keeps a hanging file system from holding up the reply, which also says whether other servers may stop.
	fileCheckTimeout = time.Second
)

// fileCheck tells 'status --may-stop' whether the server could start again. Each answer comes from a reading that began after
// the question, and those who wait for the same reading share it.
type fileCheck struct {
	read func() error
	log  zerolog.Logger

	mu   sync.Mutex
	next *fileReading // has not begun; nil if no caller waits

	turn      sync.Mutex // held during a reading, and the pause before it
	pauseEnds time.Time
	logged    string // the mistake that the last reading has found
}

type fileReading struct {
	done   chan struct{}
	result diagnosis.Files
}

// awaitFreshResult may be called by any goroutine but the event loop.
func (c *fileCheck) awaitFreshResult() diagnosis.Files {
	c.mu.Lock()
	if c.next == nil {
		c.next = &fileReading{done: make(chan struct{})}
		go c.runPendingCheck()
	}
	reading := c.next
	c.mu.Unlock()
	select {
	case <-reading.done:
		return reading.result
	case <-time.After(fileCheckTimeout):
		return diagnosis.FilesUnread
	}
}

func (c *fileCheck) runPendingCheck() {
	c.turn.Lock()
	time.Sleep(time.Until(c.pauseEnds))
	c.mu.Lock()
	reading := c.next
	c.next = nil
	c.mu.Unlock()

	reading.result = diagnosis.FilesUsable
	mistake := ""
	if err := c.read(); err != nil {
		reading.result, mistake = diagnosis.FilesMistake, err.Error()
		if mistake != c.logged {
			c.log.Error().Err(err).Msg(unusableKeys)
		}
	}
	c.logged = mistake
	c.pauseEnds = time.Now().Add(fileCheckPause)
	c.turn.Unlock()
	close(reading.done)
}

// checkFilesAllowRestart returns a mistake that a reload would find, or a log that the next start could not open. It changes nothing.
func (p *process) checkFilesAllowRestart() error {
	next, err := p.resolve()
	if err != nil {
		return err
	}
	nextPolicy, err := readPolicy(next.Config)
	if err != nil {
		return err
	}
	if err := next.checkRequiredProtections(p.guard.Due(), nextPolicy.Rules); err != nil && !p.hasOmission() {
		return err
	}
	if mistakes, _ := checkLogFiles(next.Config); len(mistakes) > 0 {
		return mistakes
	}
	return next.checkKeysLoad()
}
