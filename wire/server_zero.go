package wire

import "regexp"

// NumberOfZero is zabkeeper's number for the server that a zoo.cfg calls 0. That server needs another number because
// zabkeeper uses 0 to mean no server. A session ID has only the low byte of a server's number, so the IDs of that
// server's sessions still show 0.
const NumberOfZero = 256

var (
	lineOfZero = regexp.MustCompile(`(?m)(^|,)([ \t]*(?:server|weight)\.|[ \t]*group\.\d+=(?:\d+:)*)0\b`)
	zeroInList = regexp.MustCompile(`\b0\b`)
	lineOf256  = regexp.MustCompile(`(?m)^((?:server|weight)\.|group\.\d+=(?:\d+:)*)256\b`)
)

// NameServerZero rewrites the text of /zookeeper/config for a cluster whose zoo.cfg has a server 0: "server.256="
// becomes "server.0=".
func NameServerZero(text []byte) []byte { return lineOf256.ReplaceAll(text, []byte("${1}0")) }

// NumberServerZero is the inverse of NameServerZero, also for lines that are separated by commas.
func NumberServerZero(text []byte) []byte { return lineOfZero.ReplaceAll(text, []byte("${1}${2}256")) }

// NumberServerZero replaces the server number 0 in the request by NumberOfZero.
func (c *ReconfigRequest) NumberServerZero() {
	c.Joining, c.NewMembers = NumberServerZero(c.Joining), NumberServerZero(c.NewMembers)
	c.Leaving = zeroInList.ReplaceAll(c.Leaving, []byte("256"))
}
