package datadirs

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/internal/security/protection"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
)

// kind is what an entry of a data directory means to a restore.
type kind int

const (
	foreign      kind = iota // it belongs to another program, or to the operator's settings
	operators                // the operator keeps it in a data directory, and no restore touches it
	leftover                 // it holds no data, and may stay behind when the data is moved
	restoredData             // data, unless an interrupted restore has written it
	serversData              // data that only a server writes
)

// kinds has the names of docs/internals/format.md, and those that ZooKeeper uses.
var kinds = map[string]kind{
	"myid":       operators,
	"initialize": operators,
	"lost+found": operators,

	"lock":                 leftover,
	dirowner.File:          leftover,
	datadir.RestoringDir:   leftover,
	"zookeeper_server.pid": leftover,
	"log":                  leftover, // datadir.CheckCreate looks into these two
	"snap":                 leftover,

	datadir.IdentityFile: restoredData,
	"meta":               restoredData,
	"format":             restoredData,
	"mapped-logins":      restoredData,

	"stopped":         serversData,
	"starts":          serversData,
	"refused":         serversData,
	"joined.nodes":    serversData,
	"joined.token":    serversData,
	"listens-at":      serversData,
	"tables":          serversData,
	"own-text":        serversData,
	protection.File:   serversData,
	"unused-line":     serversData,
	"earlier-reading": serversData, // nothing reads it, but a directory may have it
	"earlier-logins":  serversData,
	"replaced":        serversData,
	"rehearsed":       serversData,
	movedLog:          serversData,
	"version-2":       serversData,
}

func kindOf(name string) kind {
	switch {
	case strings.HasPrefix(name, "saved-"):
		return operators
	case datadir.IsServerFile(name):
		return serversData
	}
	// A crash can leave the temporary name of a file.
	name = strings.TrimSuffix(name, ".tmp")
	name = strings.TrimSuffix(name, ".new-link")
	return kinds[name]
}
