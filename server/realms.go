package server

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// checkKerberosMappingChosen refuses a data directory whose cluster may have given Kerberos principals other rights than the
// default does, until the zoo.cfg says which they get (design note "Kerberos principals keep their rights").
func (p *Plan) checkKerberosMappingChosen() error {
	if s := nodeoptions.KerberosNameSettings(&p.Config.SASL); !s.HasRules || !s.ByDefault || realms.WasMapped(p.Config.Data, p.dataDirIsNewOrZooKeepers()) {
		return nil
	}
	return config.Problems{{Value: p.Config.Data, Fix: realms.Advice,
		What: "this directory's cluster may have given Kerberos principals other rights than ZooKeeper does, and the zoo.cfg does not say which they get"}}
}

// recordDefaultKerberosMapping records that a new directory begins with the default. It does so even without Kerberos, which a
// later start may turn on.
func (p *Plan) recordDefaultKerberosMapping() error {
	if !p.hasZooCfg() || !p.dataDirIsNewOrZooKeepers() {
		return nil
	}
	err := vfs.OS{}.MkdirAll(p.Config.Data)
	if err == nil {
		err = realms.MarkMapped(p.Config.Data)
	}
	if err != nil {
		return fmt.Errorf("cannot store how a new cluster treats Kerberos logins: %w", err)
	}
	return nil
}

// dataDirIsNewOrZooKeepers reports whether the data directory is unused, or still ZooKeeper's.
func (p *Plan) dataDirIsNewOrZooKeepers() bool {
	owner, _ := directoriesOf(p.Config).Owner() // the start reports this error
	return owner == replace.ZooKeeper || !datadir.IsUsed(vfs.OS{}, p.Config.Data)
}
