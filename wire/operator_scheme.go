package wire

// SchemeOperator is the scheme of an auth request that needs no credentials. It makes a client with admin rights (an
// operator) the super user on that connection. An operator may already replace the whole tree; this scheme
// lets a command change a part of the tree, whatever its ACLs say.
const SchemeOperator = "operator"
