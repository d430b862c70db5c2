// Package datadirs decides where a server's data and its log are.
//
// Every reader finds the log at "log" in the data directory, which may be a symbolic link. A copy
// or a move of the directory keeps that link, so it can contradict the settings, or lead into
// another server's files. Three rules settle that (design note "Records decide where the log is"):
//
//  1. The server switches to the log in dataLogDir only if that log is proven to have all of the server's records. Without that
//     proof, the server keeps the linked log, and reports that it does. If the log in dataLogDir has later or different writes,
//     either choice could lose some, so the server refuses to start. There is one exception: if the log in
//     dataLogDir has different writes and another server is running with it, those writes belong to that server, so
//     this one starts with the linked log.
//  2. A linked folder belongs to the data directory that used it last.
//  3. A log that is known to lack this server's records is never used.
//
// The evidence is the records themselves, and stamps. A stamp is a small file in a data directory and in each linked folder. It names
// the data directory that used the folder last, and counts that directory's starts. A run lasts from a server's start to its exit.
//
// Two limits remain. A copy of a data directory is mistaken for a move if the original has since been renamed, or has
// the same path in another container. After a crash, a snapshot from another copy is mistaken for the server's own if
// the two have the same epochs and members, and the marks of their starts are missing.
//
// Contract: Find only reads, so 'config check' can predict a start even while a server is running. Open changes only
// the link and the stamps, and copies a log out of Settings.Fleeting. Neither of them deletes a record.
package datadirs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Settings are the directories that an operator has named. All paths are absolute.
type Settings struct {
	Server zxid.ServerID
	Data   string
	LogDir string // dataLogDir; "" if it is not set
	// Fleeting is a directory that may not outlive the container; "" for none. Open moves a log from there into Data.
	Fleeting string
	// ZooCfg says that the settings are a zoo.cfg, which can name a dataLogDir. An empty LogDir then means that the
	// operator wants the log in Data.
	ZooCfg bool
	// Alternatives are the other data directories that the operator may have meant.
	Alternatives []Alternative
	// Restores says that the caller is the restore that is filling Data. In that case, the mark of an unfinished
	// restore (datadir.RestoringDir) is expected, and causes no error.
	Restores bool
}

// LogLocation says where a server keeps its log.
type LogLocation struct {
	// Target is the folder to which the link "log" leads, or will lead; "" if the log is in the data directory.
	Target string
	// Relink says that the link has yet to be created or changed, or removed if there is no Target.
	Relink bool
	// LogDir is the dataLogDir that is in effect.
	LogDir string
	// LockFile keeps two running servers from sharing Target. It is "" if there is no Target.
	LockFile string
	// Caveats say where the server does not do what its settings seem to ask for. They hold as long as it runs.
	Caveats []string
	// Warnings concern only this start.
	Warnings []string
}

// logLocator is the state of LocateLog.
type logLocator struct {
	Settings
	found LogLocation
	link  string         // the path of "log" in the data directory
	dir   *datadir.Dir   // nil for a new server, and if the directory cannot be read
	stamp dirowner.Stamp // the data directory's stamp
	ends  map[string]disk.LogEnd
}

// LocateLog decides where a server keeps its log, or returns why it must not start.
func LocateLog(settings Settings) (LogLocation, error) { return newLogLocator(settings).find() }

func (s *logLocator) find() (LogLocation, error) {
	for _, step := range []func() error{s.checkRestoring, s.checkNameConflicts, s.checkDataNotInOtherDir, s.findLog, s.checkSnapshotLink} {
		if err := step(); err != nil {
			return LogLocation{}, err
		}
	}
	s.warnOfOtherFiles()
	return s.found, nil
}

func newLogLocator(settings Settings) *logLocator {
	s := &logLocator{Settings: settings, link: filepath.Join(settings.Data, "log"), ends: map[string]disk.LogEnd{}}
	// An error is ignored here, because the node reports a damaged directory when it opens it.
	if dir, err := datadir.Inspect(vfs.OS{}, s.Data); err == nil {
		s.dir = dir
		s.stamp = dirowner.Read(s.Data)
	}
	return s
}

// LocateAndVerifyLog is LocateLog for a server that does not start now. It also reads the end of the log, to report what the node
// would refuse.
func LocateAndVerifyLog(settings Settings) (LogLocation, error) {
	s := newLogLocator(settings)
	found, err := s.find()
	if err != nil || found.Relink || !s.hasAcceptedEpoch() {
		return found, err
	}
	if owner := s.dir.Identity().Server; owner != s.Server {
		found.Warnings = append(found.Warnings, fmt.Sprintf("%s belongs to server %d, so server %d will not start with its data",
			s.Data, owner, s.Server))
	}
	if disk.LogLooksComplete(vfs.OS{}, s.dir) {
		return found, nil
	}
	switch err := s.logEnd(s.link).Err; {
	case errors.Is(err, disk.ErrTwoHistories):
		return found, err
	case errors.Is(err, wal.ErrForeign), errors.Is(err, wal.ErrCorrupt), errors.Is(err, wal.ErrMissing) && !errors.Is(err, fs.ErrPermission):
		return found, s.lostLogError(resolveSymlinks(s.link), err)
	}
	return found, nil
}

func (s *logLocator) warn(format string, args ...any) {
	s.found.Warnings = append(s.found.Warnings, fmt.Sprintf(format, args...))
}

func (s *logLocator) addCaveat(format string, args ...any) {
	s.found.Caveats = append(s.found.Caveats, fmt.Sprintf(format, args...))
}

func (s *logLocator) checkRestoring() error {
	if s.Restores {
		return nil
	}
	return datadir.CheckNoUnfinishedRestore(vfs.OS{}, s.Data)
}

// checkNameConflicts returns an error if a name that the server needs in its data directory is taken by a file instead of a
// directory, or the other way round.
func (s *logLocator) checkNameConflicts() error {
	for _, name := range []string{"log", "snap", "meta", "lock", "format"} {
		file := filepath.Join(s.Data, name)
		isDir := name == "log" || name == "snap"
		if info, err := os.Stat(file); err == nil && info.IsDir() != isDir {
			return fmt.Errorf("the server needs the name %s for its own data; move what has it now to another place", file)
		}
	}
	return nil
}

// warnOfOtherFiles warns if the log's directory has other files, because operators may mistake it for a directory of text logs.
func (s *logLocator) warnOfOtherFiles() {
	entries, _ := os.ReadDir(s.link) // a later step reports why it cannot be read
	for _, e := range entries {
		if name := e.Name(); e.Type().IsRegular() && name != "lock" && name != dirowner.File && !datadir.IsServerFile(name) {
			s.warn("%q: the server keeps its transactions here, beside other files such as %s; "+
				"make sure that no clean-up of old logs deletes its files log.* and spare.*", s.link, name)
			return
		}
	}
}
