package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"

	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	identityMagic   = "ZKPRIDEN"
	identityVersion = 1
	identityBytes   = 52
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Identity identifies a data directory and its owner.
type Identity struct {
	Server      zxid.ServerID
	Incarnation [16]byte // chosen at random when the directory was created
	ClusterID   [16]byte // zero until the server belongs to a cluster
}

// Bound reports whether a data directory exists and belongs to a cluster. It may be in use.
func Bound(fsys vfs.FS, dir string) (bool, error) {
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
	b = binary.LittleEndian.AppendUint32(b, identityVersion)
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
	if v := binary.LittleEndian.Uint32(b[8:]); v != identityVersion {
		return Identity{}, fmt.Errorf("the identity has format %d, but this program reads format %d", v, identityVersion)
	}
	id := Identity{Server: zxid.ServerID(binary.LittleEndian.Uint32(b[12:]))}
	copy(id.Incarnation[:], b[16:])
	copy(id.ClusterID[:], b[32:])
	return id, nil
}
