package wording

// Commands match these words in a server's answer to an operator, because the protocol has no codes for them. Released
// commands do so too, so the words cannot change.
const (
	Refused        = "refused: "            // begins every refusal
	NotInOperators = " is not in operators" // follows the client's address
)
