package server

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// Versions up to 0.7.0 refused clients of other Kerberos realms, and ignored the rules for names in a zoo.cfg. An upgrade must neither
// admit new clients, nor store names that lock a client out of the servers that are still to be upgraded (decision 75).

// earlierLoginsFile is in the data directory of a server with config.SASL.EarlierLogins. The format file cannot tell that, because each
// start overwrites the version in it.
const earlierLoginsFile = "earlier-logins"

var upTo07 = regexp.MustCompile(`^0\.[0-7]\.`)

// hasEarlierLogins reports whether the server of a zoo.cfg has accepted logins in that way when it last ran.
func (p *Plan) hasEarlierLogins() bool {
	dir := p.Data
	if dir == "" {
		var err error
		if dir, err = config.DataDirectory(p.ZooCfg); err != nil {
			return false // the loader reports that
		}
	}
	if _, err := os.Stat(filepath.Join(dir, earlierLoginsFile)); err == nil {
		return true
	}
	version, _ := lastVersion(dir)
	return upTo07.MatchString(version)
}

// noteEarlierLogins records for the next start whether this one does. It must run before the format file is overwritten.
func (p *Plan) noteEarlierLogins() error {
	file := filepath.Join(p.Config.Data, earlierLoginsFile)
	_, err := os.Stat(file)
	noted := err == nil
	switch {
	case noted == p.Config.SASL.EarlierLogins:
		return nil
	case noted:
		err = os.Remove(file)
	default:
		err = vfs.WriteFile(vfs.OS{}, file, nil)
	}
	// A full disk must not stop an upgraded server. It keeps the earlier version in the format file too.
	if err != nil && !vfs.LacksSpace(err) {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}
