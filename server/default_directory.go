package server

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// startKind is the way in which a server is started, which decides its default data directory. No default may change,
// because existing servers have their data in each of them.
type startKind int

const (
	alone        startKind = iota
	withTable              // --nodes
	joined                 // --join
	withSettings           // --config, whatever the other flags are
)

func defaultDirectory(kind startKind, id uint32) (string, error) {
	if kind == withSettings {
		return config.DefaultData, nil
	}
	if kind == withTable {
		return filepath.Join(config.DefaultData, strconv.Itoa(int(id))), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("--data is missing, and there is no home directory for the default: %w", err)
	}
	if kind == joined {
		return filepath.Join(home, fmt.Sprint(join.DirectoryPrefix, id)), nil
	}
	return filepath.Join(home, ".zabkeeper"), nil
}

// alternativeDirectories returns the other directories that may have this server's data, if the settings do not name
// one directory unambiguously. Call it before makeAbsolute.
func (p *Plan) alternativeDirectories() (all []datadirs.Alternative) {
	c := p.Config
	isNamed := c.DataSet || p.hasZooCfg()
	switch {
	case p.explicitDataDir() != "":
		return nil
	case isNamed && !filepath.IsAbs(c.Data): // an earlier start may have had another working directory
		return []datadirs.Alternative{p.dataDirRelativeToConfig()}
	// A setting that names the default directory does not count as the operator's choice, because the sample settings
	// name it too.
	case isNamed && c.Data != config.DefaultData:
		return nil
	}
	own := alone
	if p.Joins() {
		own = joined
	} else if c.Nodes != "" {
		own = withTable
	}
	for _, kind := range []startKind{alone, withTable, joined, withSettings} {
		dir, err := defaultDirectory(kind, c.ID)
		if err != nil {
			continue
		}
		other := datadirs.Alternative{Dir: dir, Then: datadirs.Warn}
		switch {
		case isNamed, own == joined:
		case p.flags.Settings != "" && kind == own: // the same command, except that it now has --config
			other.Then = datadirs.Continue
		// The operator may have dropped --config, and with it any protection that those settings provided.
		case own == withTable && kind == withSettings:
			other.Then, other.Cause = datadirs.Refuse, "without --config"
		}
		all = append(all, other)
	}
	return all
}

// dataDirRelativeToConfig returns the directory that a relative path would mean if it began at the settings file.
func (p *Plan) dataDirRelativeToConfig() datadirs.Alternative {
	other := datadirs.Alternative{Dir: filepath.Join(filepath.Dir(cmp.Or(p.flags.ZooCfg, p.flags.Settings)), p.Config.Data)}
	// With ZooKeeper's data, the server does not begin empty. The start reports the error.
	if owner, _ := directoriesOf(p.Config).Owner(); owner != replace.ZooKeeper {
		other.Then, other.Cause = datadirs.Refuse, "in this working directory"
	}
	return other
}

// preferDataDirWithData keeps the server in its existing data directory when the operator adds --config, which has a
// different default. It also records that decision, so that a reload resolves to the same directory.
func (p *Plan) preferDataDirWithData() {
	if dir := datadirs.ChooseDataDir(p.dataDirSettings()); dir != p.Config.Data {
		p.decided.data = dir
		p.Config.Data = dir
	}
}

// checkNoDataBelowWorkingDirectory refuses to start empty if, on Windows, a release up to 0.11.0 has appended a path such as /tmp/zookeeper
// to the working directory. Call it before makeAbsolute.
func checkNoDataBelowWorkingDirectory(data string) error {
	if ospath.IsRelative(data) || filepath.IsAbs(data) {
		return nil
	}
	earlier, err := ospath.BelowWorkingDirectory(data)
	if err != nil {
		return err
	}
	meant, err := ospath.Absolute(data)
	if err != nil || !datadirs.HasServed(earlier) || zkfiles.SameDirectory(earlier, meant) {
		return err
	}
	return config.Problems{{
		Value: data,
		What:  fmt.Sprintf("this means %s, but an earlier version has put the server's data in %s", meant, earlier),
		Fix:   fmt.Sprintf("name %s in the settings, and do likewise for dataLogDir", filepath.ToSlash(earlier)),
	}}
}
