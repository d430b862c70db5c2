package wire

// SchemeOperator is a scheme of auth requests without credentials. It makes an operator the super user on that connection. An
// operator may already read and replace the whole tree; this lets a command change a part of it, whatever its ACLs.
const SchemeOperator = "operator"
