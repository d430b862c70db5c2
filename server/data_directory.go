package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// prepareDataDir makes the data directory ready to be opened. It returns the lock from openTxnLogDir even together with an
// error, so the caller must always close a lock that is not nil.
func (p *process) prepareDataDir(ctx context.Context, o *node.Options, ports *ports) (io.Closer, error) {
	c := p.Config
	if err := p.checkKerberosMappingChosen(); err != nil {
		return nil, err
	}
	if err := p.disableBootstrapIfUnsafe(o); err != nil {
		return nil, err
	}
	if err := datadirs.EnsureParent(o.DataDir); err != nil {
		return nil, err
	}
	if p.Joins() {
		p.joinFiles().CopyTableIntoDataDir()
	}
	lock, err := p.openTxnLogDir(o)
	if err == nil {
		err = p.takeOverZooKeeperDataIfAny(ctx, o, ports)
	}
	if err == nil {
		err = p.recordDefaultKerberosMapping()
	}
	if err == nil {
		err = directoriesOf(c).NoteFounding()
	}
	o.AwaitsCallers = p.WaitsForPeersBeforeBootstrap()
	o.BeforeServing = func() error { return datadirs.StampNewStart(c.Data) }
	return lock, err
}

// dataDirSettings returns the settings that decide where the data and the transaction log are.
func (p *Plan) dataDirSettings() datadirs.Settings {
	s := datadirs.Settings{
		Server:       zxid.ServerID(p.Config.ID),
		Data:         p.Config.Data,
		LogDir:       p.Config.DataLogDir,
		ZooCfg:       p.hasZooCfg() && p.origin.Container == nil,
		Alternatives: p.alternatives,
	}
	if p.origin.Container != nil && p.origin.Container.LogWithData { // dataLogDir then only says where earlier logs are
		s.LogDir, s.Fleeting = "", p.Config.DataLogDir
	}
	return s
}

// openTxnLogDir sets up the directory of the transaction log, and records it for the commands 'conf' and 'status'. It
// returns the lock from datadirs.LockAndLinkLog.
func (p *process) openTxnLogDir(o *node.Options) (io.Closer, error) {
	found, lock, err := datadirs.LockAndLinkLog(p.dataDirSettings())
	if err != nil {
		return nil, fmt.Errorf("the server cannot start: %w", datadirs.WithChownAdvice(err, o.DataDir))
	}
	for _, warning := range slices.Concat(found.Caveats, found.Warnings) {
		o.Log.Warn().Msg(warning)
	}
	if found.Target != "" {
		o.Log.Info().Str("directory", found.Target).Msg("the transaction log is in a directory of its own")
	}
	p.found = found
	p.setConfReply(o)
	return lock, nil
}

// DetectDataKinds reports whether a directory has the data of a zabkeeper server, and, as the second result, whether it has
// ZooKeeper's data.
func DetectDataKinds(dir string) (own, zooKeepers bool, err error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrPermission) {
		return false, false, err
	}
	if err != nil || !info.IsDir() {
		return false, false, nil //nolint:nilerr // then it has no data
	}
	found, err := replace.DataDirs{Data: dir}.Folders()
	_, statErr := os.Stat(filepath.Join(dir, datadir.IdentityFile))
	return statErr == nil, len(found) > 0, err
}
