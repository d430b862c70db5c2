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

// earlierLoginsFile is in a data directory that such a version has used. The format file cannot tell that, because each start
// overwrites the version in it.
const earlierLoginsFile = "earlier-logins"

var upTo07 = regexp.MustCompile(`^0\.[0-7]\.`)

// hasEarlierLogins reports whether the server of a zoo.cfg has ever run with such a version.
func (p *Plan) hasEarlierLogins() bool {
	dir := p.Data
	if dir == "" {
		var err error
		if dir, err = config.DataDirectory(p.ZooCfg); err != nil {
			return false // the loader reports that
		}
	}
	_, err := os.Stat(filepath.Join(dir, earlierLoginsFile))
	return err == nil || lastUsedUpTo07(dir)
}

func lastUsedUpTo07(dir string) bool {
	version, _ := lastVersion(dir)
	return upTo07.MatchString(version)
}

// noteEarlierLogins records an upgrade before the format file is overwritten. It does so without Kerberos too, because that may only
// be missing from this start, as when someone starts the server by hand without its variables.
func (p *Plan) noteEarlierLogins() error {
	if p.ZooCfg == "" || !lastUsedUpTo07(p.Config.Data) {
		return nil
	}
	err := vfs.WriteFile(vfs.OS{}, filepath.Join(p.Config.Data, earlierLoginsFile), nil)
	if err != nil && !vfs.LacksSpace(err) { // a full disk keeps the earlier version in the format file, and must not stop the server
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}
