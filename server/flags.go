package server

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
)

// Flags are what the user has typed after 'zabkeeper serve', and what messages refer to. They name
// the files of a server, and override their settings. The package never changes them.
type Flags struct {
	ID    uint32
	IDSet bool // the user has set ID, so 0 means server 0 if the node table has one

	Nodes, Settings, ZooCfg string // files
	Data                    string
	TLS                     string

	ClientAddress, Admin, Pprof string
	AllAddresses                bool // listen for servers and clients on all addresses, not only on the one in the node table

	LogLevel string
	Faults   string
	OneByOne bool

	Join, Host       string
	Ports            []int
	Priority         int
	Token, TokenFile string
}

// Validate returns an error if flags for joining are out of range, or are given to a server that does not join.
func (f Flags) Validate() error {
	switch {
	case (f.Host != "" || len(f.Ports) > 0 || f.Token != "" || f.TokenFile != "") && !f.namesClusterToJoin():
		return errors.New("--host, --ports and --token can only be used with --join")
	case f.Priority != 0 && !f.namesClusterToJoin():
		return errors.New("--priority can only be used with --join; write priority= in this server's row of the node table")
	case f.Priority < 0 || f.Priority > config.PriorityMax:
		return fmt.Errorf("--priority %d: write a number from 0 to %d", f.Priority, config.PriorityMax)
	}
	return nil
}

// namesClusterToJoin reports whether the flags or the settings name a cluster to join. It also returns true if the settings have a
// mistake, which the server reports when it starts.
func (f Flags) namesClusterToJoin() bool {
	if f.Join != "" || f.Settings == "" {
		return f.Join != ""
	}
	p, err := Resolve(f)
	return err != nil || p.Joins()
}

// IgnoredEnvVarForFlag returns the environment variable that is named like a flag, such as ZABKEEPER_NODES,
// and its value. etcd and others would read such a variable, but this server does not. The value is ""
// if the variable is not set, or is one that the server reads.
func IgnoredEnvVarForFlag(flag string) (name, value string) {
	name = "ZABKEEPER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	if name == TokenVariable {
		return name, ""
	}
	return name, os.Getenv(name)
}
