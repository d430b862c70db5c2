package server

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/startlog"
)

// NewLogger returns a logger that writes to out. Unless the settings name a format, it writes text for a
// terminal, and JSON otherwise. The log level is that of the process, so that a reload can change it.
func NewLogger(l *config.Log, terminal bool, out io.Writer) (zerolog.Logger, error) {
	level, err := zerolog.ParseLevel(l.Level)
	if err != nil {
		return zerolog.Logger{}, fmt.Errorf("log level %q: use trace, debug, info, warn or error", l.Level)
	}
	zerolog.SetGlobalLevel(level)
	if !logsJSON(l, terminal) {
		out = zerolog.ConsoleWriter{Out: out, NoColor: !terminal || os.Getenv("TERM") == "dumb", TimeFormat: wording.TimeLayout(terminal)}
	} else {
		out = printableJSON{out}
	}
	zerolog.TimeFieldFormat = time.RFC3339Nano
	return zerolog.New(out).With().Timestamp().Logger(), nil
}

// printableJSON escapes control characters that JSON allows in strings. With them, a client could control the terminal
// of someone who reads the log.
type printableJSON struct{ out io.Writer }

func (w printableJSON) Write(line []byte) (int, error) {
	if _, err := w.out.Write(wording.PrintableJSON(line)); err != nil {
		return 0, err
	}
	return len(line), nil
}

func logsJSON(l *config.Log, terminal bool) bool {
	return l.Format == "json" || l.Format == "auto" && !terminal
}

func logChangedSettings(log zerolog.Logger, c *config.Config) {
	if changed := config.DescribeChanged(c); len(changed) > 0 {
		log.Info().Str("settings", strings.Join(changed, " ")).Func(startlog.Routine).Msg("these settings differ from the defaults")
	}
}

// logFile is a log file that another program may rotate.
type logFile struct {
	path string
	mu   sync.Mutex
	f    *os.File
}

// open opens the file for the first time, and creates its folder.
func (l *logFile) open() error {
	if err := os.MkdirAll(filepath.Dir(l.path), 0o750); err != nil {
		return fmt.Errorf("log.file: %w; create the directory, owned by the server's user", err)
	}
	return l.Reopen()
}

// Reopen opens the file again after it was moved away. If that fails, the old file stays in use.
func (l *logFile) Reopen() error {
	f, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("log.file: the directory %s does not exist; create it, owned by the server's user", filepath.Dir(l.path))
	}
	if err != nil {
		return fmt.Errorf("log.file: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f != nil {
		_ = l.f.Close()
	}
	l.f = f
	return nil
}

func (l *logFile) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.f.Write(b)
}
