package server

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/migration/replace"
)

// In a container, a rolling update replaces the ZooKeepers. It runs no 'config check' and reads no advice: it stops the next ZooKeeper as
// soon as this server answers a probe.

func (p *Plan) inContainer() bool { return p.Container != nil || zkscripts.InOwnImage() }

// showSteps lets the log have the steps of a replacement, whatever level a chart has chosen. restore returns to that level.
func showSteps() (restore func()) {
	chosen := zerolog.GlobalLevel()
	zerolog.SetGlobalLevel(min(chosen, zerolog.InfoLevel))
	return func() { zerolog.SetGlobalLevel(chosen) }
}

// rehearsedFile exists from a container's first good rehearsal to the end of the replacement. The update has gone on by then, and the
// ensemble may need this server's vote, so a later start must not fail because of a rehearsal.
func (p *Plan) rehearsedFile() string { return filepath.Join(p.Config.Data, "rehearsed") }

func (p *Plan) hasRehearsed() bool {
	_, err := os.Stat(p.rehearsedFile())
	return err == nil
}

// openAfterRehearsal returns a replace.Ensemble.Rehearsed that opens the ports only if the server could continue without ZooKeeper.
// Otherwise the server ends before any probe has succeeded, so the update stops while the others have their quorum.
func (p *Plan) openAfterRehearsal(log zerolog.Logger, openPorts func() error) func(*replace.Survey, error) error {
	return func(survey *replace.Survey, failure error) error {
		if failure != nil {
			return fmt.Errorf("it could not continue without ZooKeeper: %w. ZooKeeper's data was not changed. "+
				"Stop no other server; correct this, or put ZooKeeper's image back", failure)
		}
		for _, warning := range replacementWarnings(survey) {
			log.Warn().Msg(warning.String())
		}
		if err := atomicfile.WriteFile(p.rehearsedFile(), nil, 0o644); err != nil {
			return err
		}
		return openPorts()
	}
}

// checkImageLogs returns an error if the settings lead to no log of ZooKeeper, while the log directory of one of its images has some. The
// server would continue from a snapshot alone, which may be empty. It is for a manifest's own command, which bypasses
// config.ChooseContainer.
func (p *Plan) checkImageLogs() error {
	if p.Container != nil {
		return nil
	}
	c := p.Config
	hasLogs := func(dir string) bool {
		logs, _ := fs.Glob(os.DirFS(dir), "version-2/log.*") // the pattern is valid
		return len(logs) > 0
	}
	named := cmp.Or(c.DataLogDir, c.Data)
	for _, dir := range []string{"/datalog", "/var/lib/zookeeper/log"} {
		if zkscripts.InOwnImage() && hasLogs(dir) && !hasLogs(named) {
			return fmt.Errorf("ZooKeeper's data was not changed: its log is in %s, but the settings lead to %s; set dataLogDir or "+
				"ZOO_DATA_LOG_DIR to %[1]s, or move that log away if it is outdated", dir, named)
		}
	}
	return nil
}
