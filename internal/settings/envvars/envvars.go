// Package envvars reads the environment variables that name a cluster, its certificates and a login. Commands and
// Go programs share it, so that the same environment takes both to the same cluster.
package envvars

import (
	"os"
	"strings"
)

const serversVariable = "ZABKEEPER_SERVERS"

// Values has the variables. One that is not set is empty.
type Values struct {
	Servers      string
	Auth         string
	CA           string
	CAPassword   string
	Cert         string
	CertPassword string
	Key          string
}

// Read reads the environment.
func Read() Values {
	return Values{
		Servers:      get(serversVariable),
		Auth:         get("ZABKEEPER_AUTH"),
		CA:           get("ZABKEEPER_CA"),
		CAPassword:   get("ZABKEEPER_CA_PASSWORD"),
		Cert:         get("ZABKEEPER_CERT"),
		CertPassword: get("ZABKEEPER_CERT_PASSWORD"),
		Key:          get("ZABKEEPER_KEY"),
	}
}

// get returns a variable without a trailing line end. A value that comes from a file written on Windows
// ends with a carriage return.
func get(name string) string { return strings.TrimRight(os.Getenv(name), "\r\n") }
