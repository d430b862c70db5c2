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

// In a container, a rolling update replaces the ZooKeepers. Unlike an operator, the update runs no 'config check' and
// reads no advice: it stops the next ZooKeeper as soon as this server answers a probe.

func (p *Plan) inContainer() bool { return p.origin.Container != nil || zkscripts.InOwnImage() }

// raiseLogLevelToInfo enables at least the log level info, so that the log shows the steps of a replacement even if a chart has
// chosen a quieter level. The returned function restores the chosen level.
func raiseLogLevelToInfo() (restore func()) {
	chosen := zerolog.GlobalLevel()
	zerolog.SetGlobalLevel(min(chosen, zerolog.InfoLevel))
	return func() { zerolog.SetGlobalLevel(chosen) }
}

// dryRunPassedFile returns the path of a file that exists from a container's first successful dry run until the end of
// the replacement. While it exists, a restart skips the dry run: the rolling update has moved on, and the ensemble may
// need this server's vote, so the start must not fail because of a dry run.
func (p *Plan) dryRunPassedFile() string { return filepath.Join(p.Config.Data, "rehearsed") }

func (p *Plan) hasPassedDryRun() bool {
	_, err := os.Stat(p.dryRunPassedFile())
	return err == nil
}

// openPortsIfDryRunPasses returns a callback that receives the result of the dry run. The callback opens the ports only if the
// dry run has shown that the server could continue without ZooKeeper. If the dry run has failed, the server exits
// before any probe has succeeded, so the rolling update stops while the other servers still have a quorum.
func (p *Plan) openPortsIfDryRunPasses(log zerolog.Logger, openPorts func() error) func(*replace.Survey, error) error {
	return func(survey *replace.Survey, failure error) error {
		if failure != nil {
			return fmt.Errorf("it could not continue without ZooKeeper: %w. ZooKeeper's data was not changed. "+
				"Stop no other server; correct this, or put ZooKeeper's image back", failure)
		}
		for _, warning := range p.zooKeeperMigrationWarnings(survey) {
			log.Warn().Msg(warning.String())
		}
		if err := atomicfile.WriteFile(p.dryRunPassedFile(), nil, 0o644); err != nil {
			return err
		}
		return openPorts()
	}
}

// checkContainerTxnLogDir returns an error if the directory in the settings has no transaction log of ZooKeeper, but the log
// directory of a common ZooKeeper image has one. The server would otherwise continue from a snapshot alone, which may
// be empty. The check is needed when a manifest has its own command, which bypasses config.ChooseContainer.
func (p *Plan) checkContainerTxnLogDir() error {
	if p.origin.Container != nil {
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
				"ZOO_DATA_LOG_DIR to %[1]s, or move that log aside if it is outdated", dir, named)
		}
	}
	return nil
}
