package zkfiles

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"io"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// LogName returns the name of the log that begins with the given transaction.
func LogName(first int64) string { return fmt.Sprintf("log.%x", uint64(first)) }

// LogEnd is where ZooKeeper's logs end. A ZooKeeper that still runs puts its next transaction there,
// or into a new log with the name NextLogName.
type LogEnd struct {
	Zxid   int64  `json:"zxid"`   // the next transaction follows this one
	Log    string `json:"log"`    // the name of the newest log; "" if there is none
	Offset int64  `json:"offset"` // the position after its last whole transaction
}

// NextLogName returns the name that ZooKeeper gives to a log that it begins now.
func (e LogEnd) NextLogName() string { return LogName(e.Zxid + 1) }

// ReadNewTransactions passes the transactions that the logs in a folder have after e to a function, and returns
// their new end. What it cannot read counts as not written. It opens the files for each call,
// because a network file system shows the writes of other machines only then.
func (e LogEnd) ReadNewTransactions(folder string, each func(*zookeeper.Transaction)) LogEnd {
	e = e.readRestOfLog(folder, each)
	for {
		next := LogEnd{Zxid: e.Zxid, Log: e.NextLogName(), Offset: headerBytes}.readRestOfLog(folder, each)
		if next.Zxid <= e.Zxid {
			return e
		}
		e = next
	}
}

// readRestOfLog is ReadNewTransactions within one log. Unlike logReader, it does not examine the megabytes of padding
// after the last transaction.
func (e LogEnd) readRestOfLog(folder string, each func(*zookeeper.Transaction)) LogEnd {
	f, err := os.Open(filepath.Join(folder, e.Log))
	if err != nil {
		return e
	}
	defer f.Close() //nolint:errcheck // it was only read
	for {
		var header [entryHeaderBytes]byte
		if _, err := f.ReadAt(header[:], e.Offset); err != nil {
			return e
		}
		sum, size := binary.BigEndian.Uint64(header[:]), int64(binary.BigEndian.Uint32(header[8:]))
		var entry bytes.Buffer
		var txn zookeeper.Transaction
		_, err := entry.ReadFrom(io.NewSectionReader(f, e.Offset+entryHeaderBytes, min(size, entryBytesMax)))
		if err != nil || uint64(adler32.Checksum(entry.Bytes())) != sum || !txn.Decode(entry.Bytes()) {
			return e
		}
		each(&txn)
		e.Zxid, e.Offset = txn.Zxid, e.Offset+entryHeaderBytes+size+1
	}
}

// IsFenceDirectory reports whether a path is a directory in the place of a log. ZooKeeper cannot create that
// log, and exits without acknowledging its first transaction.
func IsFenceDirectory(fsys vfs.FS, path string) bool {
	_, err := fsys.List(path)
	return err == nil
}
