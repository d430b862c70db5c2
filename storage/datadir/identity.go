package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	identityMagic   = "ZKPRIDEN"
	identityVersion = 1
	identityBytes   = 52

	// identityVersionFormat3 is the version of the identity file once data format 3 is on. It keeps releases that
	// ignore the format file from starting. If such a release started, it would skip the records that it cannot read.
	identityVersionFormat3 = 3
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Identity identifies a data directory and its owner.
type Identity struct {
	Server      zxid.ServerID
	Incarnation [16]byte // chosen at random when the directory was created
	ClusterID   [16]byte // zero until the server belongs to a cluster
	Format3     bool     // the directory may have records or snapshots in data format 3
}

// IsBoundToCluster reports whether a data directory exists and belongs to a cluster. A server may be running in the directory.
func IsBoundToCluster(fsys vfs.FS, dir string) (bool, error) {
	b, err := vfs.ReadFile(fsys, path.Join(dir, IdentityFile), slotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	id, err := decodeIdentity(b)
	return id.ClusterID != [16]byte{}, err
}

func (id Identity) encode() []byte {
	b := make([]byte, 0, identityBytes)
	b = append(b, identityMagic...)
	if id.Format3 {
		b = binary.LittleEndian.AppendUint32(b, identityVersionFormat3)
	} else {
		b = binary.LittleEndian.AppendUint32(b, identityVersion)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(id.Server))
	b = append(b, id.Incarnation[:]...)
	b = append(b, id.ClusterID[:]...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeIdentity(b []byte) (Identity, error) {
	if len(b) != identityBytes || string(b[:8]) != identityMagic {
		return Identity{}, fmt.Errorf("not an identity file: %d bytes, want %d", len(b), identityBytes)
	}
	const sum = identityBytes - 4
	if got, want := crc32.Checksum(b[:sum], castagnoli), binary.LittleEndian.Uint32(b[sum:]); got != want {
		return Identity{}, fmt.Errorf("the identity has checksum %08x, want %08x", got, want)
	}
	v := binary.LittleEndian.Uint32(b[8:])
	if v != identityVersion && v != identityVersionFormat3 {
		return Identity{}, fmt.Errorf("the identity has format %d, but this program reads formats %d and %d", v, identityVersion, identityVersionFormat3)
	}
	id := Identity{Server: zxid.ServerID(binary.LittleEndian.Uint32(b[12:])), Format3: v == identityVersionFormat3}
	copy(id.Incarnation[:], b[16:])
	copy(id.ClusterID[:], b[32:])
	return id, nil
}
