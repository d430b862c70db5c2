package migration

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/preflight"
	"github.com/zabkeeper/zabkeeper/migration/internal/census"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Files names the data directory of a stopped ZooKeeper, for an import.
type Files struct {
	Data, Logs string // Logs may be empty
	Incomplete bool   // import them even if transactions are missing
}

// FileSurvey is what a reading of ZooKeeper's files has shown. Copier.Load imports its Directory and Found.
type FileSurvey struct {
	Directory *zkfiles.Directory
	Found     zkfiles.LoadSummary
	Demands   preflight.Demands
	Warnings  []string // signs that the files lack writes
}

// Survey reads the files, and returns an error if they cannot be imported. Even then, Found lists the skipped files.
func (f Files) Survey() (s FileSurvey, err error) {
	if s.Directory, err = zkfiles.Find(f.Data, f.Logs); err != nil {
		return s, err
	}
	s.Directory.Incomplete = f.Incomplete
	var counts *census.Census
	s.Found, err = s.Directory.Load(func() zookeeper.Receiver {
		counts = census.New()
		return counts
	})
	if errors.Is(err, zkfiles.ErrMissing) {
		return s, fmt.Errorf("%w; if dataLogDir is another directory, name it with --logs; if the log is lost, use --incomplete", err)
	}
	if err != nil {
		return s, err
	}
	if err := s.Found.CheckACLs(); err != nil && !f.Incomplete {
		return s, fmt.Errorf("%w; with --incomplete, only the super user can use them", err)
	}
	s.Demands = counts.Demands
	s.Demands.OldFiles = preflight.MeasureOldFiles(f.folders()...)
	s.Warnings = f.warnings(s.Found.Zxid)
	return s, nil
}

// warnings returns a warning for each sign that the files lack writes. The argument 'last' is the zxid of their last
// transaction.
func (f Files) warnings(last int64) (all []string) {
	// A missing log directory normally makes loading fail. The exception is a data directory with only ZooKeeper's
	// first snapshot, which is empty: it loads without an error, so that case needs a warning.
	if last == 0 {
		all = append(all, "these files have no transaction, so the tree is empty; if dataLogDir is another directory, name it with --logs")
	}
	if f.areFenced() {
		all = append(all, "zabkeeper has replaced this ZooKeeper, whose files lack everything that was written since; "+
			"for the current data, use 'zabkeeper backup restore --replace' with a backup or the server's data directory")
	}
	return all
}

// areFenced reports whether zabkeeper has replaced this ZooKeeper, and has marked its files so that it cannot start
// from them again. An ensemble's member has the mark in currentEpoch, and a standalone server has it in its log
// directory.
func (f Files) areFenced() bool {
	for _, folder := range []string{"version-2", "."} {
		epoch, _ := os.ReadFile(filepath.Join(f.Data, folder, "currentEpoch")) // a standalone server has none
		closedLog, err := os.Stat(filepath.Join(cmp.Or(f.Logs, f.Data), folder, zkfiles.ClosedLog))
		if standin.IsClosed(epoch) || err == nil && closedLog.Mode().IsRegular() {
			return true
		}
	}
	return false
}

// folders returns the folders with ZooKeeper's snapshots and logs. The arguments can include version-2 or not.
func (f Files) folders() (all []string) {
	for _, dir := range []string{f.Data, cmp.Or(f.Logs, f.Data)} {
		if _, err := os.Stat(filepath.Join(dir, "version-2")); err == nil {
			dir = filepath.Join(dir, "version-2")
		}
		all = append(all, filepath.Clean(dir))
	}
	return all
}
