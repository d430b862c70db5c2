package standin

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Disk is what a server's disk has.
type Disk struct {
	Accepted zxid.Epoch // the highest epoch that it has promised
	Current  zxid.Epoch // the epoch whose leader's history it has
	Last     zxid.Zxid  // ZooKeeper's last transaction
	Digest   uint64     // the digest of the tree
	Founding *Founding  // nil until ZooKeeper's files are fenced
}

// Founding is the bootstrap record: the first record of a new cluster. The servers whose data directories it names are
// the founders.
type Founding struct {
	Epoch  zxid.Epoch
	Config []byte // a zab.Configuration with the founders' data directories
}

// Zxid returns the number of the record.
func (f *Founding) Zxid() zxid.Zxid { return zxid.New(f.Epoch, 0) }

// Cluster returns the id of the new cluster; zero for an invalid record.
func (f *Founding) Cluster() (id [16]byte) {
	if cfg, err := zab.DecodeConfiguration(f.Config); err == nil {
		id = cfg.Cluster
	}
	return id
}

func (f *Founding) valid() bool { return f.Epoch > 0 && f.Cluster() != [16]byte{} }

// isFounder reports whether the record names a server's data directory, so that the server has a vote from the start.
func (f *Founding) isFounder(id zxid.ServerID) bool {
	cfg, err := zab.DecodeConfiguration(f.Config)
	return err == nil && cfg.Member(id) != nil && cfg.Member(id).Incarnation != zab.Incarnation{}
}

// end returns the epoch and the last zxid, which ZooKeepers compare in elections. The bootstrap record counts as the
// first transaction of its epoch.
func (d *Disk) end() (zxid.Epoch, zxid.Zxid) {
	if d.Founding != nil {
		return d.Current, d.Founding.Zxid() + 1
	}
	return d.Current, d.Last
}

// newer reports whether d has a newer history than o. A log with a higher zxid can be older, so the epochs come first.
func (d *Disk) newer(o *Disk) bool {
	switch {
	case d.Current != o.Current:
		return d.Current > o.Current
	case (d.Founding != nil) != (o.Founding != nil):
		return d.Founding != nil
	}
	return d.Last > o.Last
}

// These texts fence ZooKeeper's files. A ZooKeeper of an ensemble refuses to start if the first line of its file
// currentEpoch is not a number, and prints that line
// (design note "A server continues with the files of ZooKeeper", rule close-while-founding).
const (
	closedLine = "zabkeeper has taken the place of this ZooKeeper; the rest of this file says how to go back"
	closedText = `
zabkeeper's data is beside this folder. ZooKeeper's own files are as the ensemble left them, and outdated since then.
To go back without what clients have written since: stop zabkeeper on all servers, replace the content of this file by the
number %d on each of them, remove any empty directory log.* among ZooKeeper's logs, and start ZooKeeper.
To keep that, see docs/migrate/migrating-back.md.

`
	foundingKey = "founding "
	joinedKey   = "joined"
)

// CurrentEpochFile returns the content of ZooKeeper's file currentEpoch.
func (d *Disk) CurrentEpochFile() []byte {
	if d.Founding == nil {
		return strconv.AppendUint(nil, uint64(d.Current), 10)
	}
	return fencedEpochFile(d.Current, foundingKey+fmt.Sprintf("%d %x", d.Founding.Epoch, d.Founding.Config))
}

// JoinedFile is CurrentEpochFile for a server that no longer needs this history: its own directory exists, or it joins
// a cluster that others have bootstrapped.
func (d *Disk) JoinedFile() []byte { return fencedEpochFile(d.Current, joinedKey) }

func fencedEpochFile(current zxid.Epoch, key string) []byte {
	return fmt.Appendf(nil, closedLine+"\n"+closedText+"epoch %d\n%s\n", current, current, key)
}

// IsClosed reports whether a file currentEpoch keeps ZooKeeper from starting.
func IsClosed(file []byte) bool { return strings.HasPrefix(string(file), closedLine) }

var errCurrentEpoch = errors.New("unknown content")

// ReadCurrentEpoch reads what CurrentEpochFile, JoinedFile or ZooKeeper has written.
func (d *Disk) ReadCurrentEpoch(file []byte) (joined bool, err error) {
	text := strings.TrimSpace(string(file))
	d.Founding = nil
	if !IsClosed(file) {
		d.Current, err = parseEpoch(text)
		return false, err
	}
	lines := strings.Split(text, "\n")
	if len(lines) < 2 {
		return false, errCurrentEpoch
	}
	epoch, isEpoch := strings.CutPrefix(lines[len(lines)-2], "epoch ")
	if d.Current, err = parseEpoch(epoch); err != nil || !isEpoch {
		return false, errCurrentEpoch
	}
	last := lines[len(lines)-1]
	if last == joinedKey {
		return true, nil
	}
	rest, isFounding := strings.CutPrefix(last, foundingKey)
	number, config, _ := strings.Cut(rest, " ")
	f := &Founding{}
	f.Epoch, err = parseEpoch(number)
	if err == nil {
		f.Config, err = hex.DecodeString(config)
	}
	if err != nil || !isFounding || !f.valid() {
		return false, errCurrentEpoch
	}
	d.Founding = f
	return false, nil
}

func parseEpoch(text string) (zxid.Epoch, error) {
	epoch, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%w: %.40q should be a number", errCurrentEpoch, text)
	}
	return zxid.Epoch(epoch), nil
}
