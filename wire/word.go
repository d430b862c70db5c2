package wire

// fourLetterWords are the commands that an operator can send instead of a connect request. Read as a frame length, each
// of them would exceed the limit, so a command cannot be confused with a request. ZooKeeper does not have "oper",
// "roll" and "self".
var fourLetterWords = [...]string{
	"conf", "cons", "crst", "dirs", "dump", "envi", "gtmk", "hash", "isro", "mntr",
	"oper", "roll", "ruok", "self", "srst", "srvr", "stat", "stmk", "wchc", "wchp", "wchs",
}

// Routed is the first thing that a router (a load balancer or proxy) sends on a connection that it opens for a client.
// Such a connection comes from the router's address, so this marker tells the server not to give the client an
// operator's rights because of that address. ZooKeeper has no such marker.
const Routed = "rtd:"

// FourLetterWord returns the command in the first four bytes of a connection, if they are one.
func FourLetterWord(b [4]byte) (string, bool) {
	for _, w := range fourLetterWords {
		if string(b[:]) == w {
			return w, true
		}
	}
	return "", false
}
