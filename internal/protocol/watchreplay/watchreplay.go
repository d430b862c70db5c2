// Package watchreplay is the extension of setWatches2 with which a client asks for exactly the events that it has missed.
//
// Contract.
//
//   - The client appends the tag "resume" and a zxid to the request. This says that it already has the events of all
//     transactions up to that zxid.
//   - The server sends either all later events before its reply, or none. The reply's body is Complete in the first case.
//   - ZooKeeper and older servers ignore the appended bytes and reply with an empty body, which means "none".
package watchreplay

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

const tag = "resume"

// Complete is the body of the reply if the server has sent all missed events.
const Complete = tag

// Append appends to a request the tag that asks for the events after the given zxid. A zxid of 0 asks the server to
// replay no events, whatever the server's settings are.
func Append(request []byte, since int64) []byte {
	return wire.AppendLong(append(request, tag...), since)
}

// Decode reads the bytes after the record of a setWatches2.
func Decode(rest []byte) (since int64, asked bool) {
	rest, asked = bytes.CutPrefix(rest, []byte(tag))
	if !asked {
		return 0, false
	}
	r := wire.NewReader(rest)
	since = r.Long()
	return since, r.OK()
}
