package server

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/server/internal/restore"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
)

// PlanRestore is Resolve for a restore into the data directory f.Data, which must have no data. Without settings, f.ID
// names the server. It only reads.
func PlanRestore(f Flags) (*Plan, error) {
	p, err := resolveToRestore(f)
	if err != nil {
		return nil, err
	}
	if p.Joins() || p.Config.StatefulSet != "" {
		return nil, errors.New("these are the settings of a server that joins a running cluster; restore with those of a server in a node table")
	}
	if p.Table != nil && p.ownRow() != nil && p.ownRow().Observer {
		return nil, fmt.Errorf("server %d is an observer; restore on a voter", p.ownRow().ConfiguredID())
	}
	p.Warnings = append(p.Warnings, p.restoreTarget().ForeignFileWarnings()...)
	return p, datadirs.CheckHasNoServerData(p.dataDirSettings())
}

func resolveToRestore(f Flags) (*Plan, error) {
	if f.Settings != "" || f.ZooCfg != "" {
		p, err := Resolve(f)
		if err == nil {
			p.warnOfOtherDirectory()
		}
		// Settings can be valid only together with flags of 'serve' that a restore does not have.
		if _, isInvalid := errors.AsType[config.Problems](err); isInvalid && f.Settings != "" {
			err = fmt.Errorf("%w\nif these settings need flags of the server, such as --tls, name it with --id instead of --config", err)
		}
		return p, err
	}
	if !f.IDSet {
		return nil, errors.New("a data directory belongs to one server; name its settings with --config or --zoocfg, or its number with --id")
	}
	p := &Plan{flags: f, Config: config.Defaults()}
	p.Config.Data = f.Data
	p.Config.ID = cmp.Or(f.ID, wire.NumberOfZero)
	return p, makeAbsolute(p.Config)
}

// warnOfOtherDirectory warns if the settings alone would start the server from another directory.
func (p *Plan) warnOfOtherDirectory() {
	without := p.flags
	without.Data = ""
	if other, err := Resolve(without); err == nil && !zkfiles.SameDirectory(other.Config.Data, p.Config.Data) && other.Config.Data != p.Config.Data {
		p.Warnings = append(p.Warnings, config.Problem{
			File: cmp.Or(p.flags.Settings, p.flags.ZooCfg),
			What: fmt.Sprintf("the server's data directory is %s, and not %s", other.Config.Data, p.Config.Data),
			Fix:  "start it with --data, or it will not find the restored data",
		})
	}
}

// Restore fills the data directory of a plan from PlanRestore; see restore.Target.Fill.
func (p *Plan) Restore(fill restore.FillFunc) error { return p.restoreTarget().Fill(fill) }

func (p *Plan) restoreTarget() restore.Target {
	target := restore.Target{Directories: p.dataDirSettings(), SegmentBytes: p.Config.SegmentBytes, User: "zabkeeper"}
	if p.hasZooCfg() {
		target.User = "zookeeper" // the server then runs under ZooKeeper's systemd unit
	}
	return target
}
