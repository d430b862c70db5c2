package wording

// The protocol has no error codes for refused admin requests, so commands look for these phrases in the server's reply.
// Released commands do so too, so the phrases must not change.
const (
	Refused        = "refused: "            // begins every refusal
	NotInOperators = " is not in operators" // follows the client's address
)
