package wire

import "strconv"

// OpCode is the operation of a request. The numbers from 500 up (in clickhouse.go) and from 2000 up (in extension.go)
// do not exist in ZooKeeper.
type OpCode int32

// The operations of ZooKeeper 3.9.
const (
	OpNotification         OpCode = 0
	OpCreate               OpCode = 1
	OpDelete               OpCode = 2
	OpExists               OpCode = 3
	OpGetData              OpCode = 4
	OpSetData              OpCode = 5
	OpGetACL               OpCode = 6
	OpSetACL               OpCode = 7
	OpGetChildren          OpCode = 8
	OpSync                 OpCode = 9
	OpPing                 OpCode = 11
	OpGetChildren2         OpCode = 12
	OpCheck                OpCode = 13
	OpMulti                OpCode = 14
	OpCreate2              OpCode = 15
	OpReconfig             OpCode = 16
	OpCheckWatches         OpCode = 17
	OpRemoveWatches        OpCode = 18
	OpCreateContainer      OpCode = 19
	OpDeleteContainer      OpCode = 20
	OpCreateTTL            OpCode = 21
	OpMultiRead            OpCode = 22
	OpAuth                 OpCode = 100
	OpSetWatches           OpCode = 101
	OpSASL                 OpCode = 102
	OpGetEphemerals        OpCode = 103
	OpGetAllChildrenNumber OpCode = 104
	OpSetWatches2          OpCode = 105
	OpAddWatch             OpCode = 106
	OpWhoAmI               OpCode = 107
	OpCreateSession        OpCode = -10
	OpCloseSession         OpCode = -11
	OpError                OpCode = -1
)

// OpClass says how a server handles an operation.
type OpClass uint8

// The classes of operations.
const (
	ClassUnknown    OpClass = iota // refused with ErrUnimplemented, and the connection closes
	ClassRead                      // answered from the local tree
	ClassWrite                     // becomes a transaction
	ClassWatch                     // concerns only the connection's watches
	ClassConnection                // ping, authentication, whoAmI: answered by the connection
	ClassSync                      // waits for the leader, but changes nothing
	ClassReconfig                  // becomes a configuration record
)

type opInfo struct {
	name  string
	class OpClass
}

// These tables describe the operations. operations is indexed by ZooKeeper's number, and internalOperations by the
// negated number. keeperOperations begins at keeperOpFirst, and extensionOperations at extensionFirst. A new operation
// needs an entry here.
var (
	operations = [...]opInfo{
		OpNotification:         {"notification", ClassUnknown},
		OpCreate:               {"create", ClassWrite},
		OpDelete:               {"delete", ClassWrite},
		OpExists:               {"exists", ClassRead},
		OpGetData:              {"getData", ClassRead},
		OpSetData:              {"setData", ClassWrite},
		OpGetACL:               {"getACL", ClassRead},
		OpSetACL:               {"setACL", ClassWrite},
		OpGetChildren:          {"getChildren", ClassRead},
		OpSync:                 {"sync", ClassSync},
		OpPing:                 {"ping", ClassConnection},
		OpGetChildren2:         {"getChildren2", ClassRead},
		OpCheck:                {"check", ClassUnknown},
		OpMulti:                {"multi", ClassWrite},
		OpCreate2:              {"create2", ClassWrite},
		OpReconfig:             {"reconfig", ClassReconfig},
		OpCheckWatches:         {"checkWatches", ClassWatch},
		OpRemoveWatches:        {"removeWatches", ClassWatch},
		OpCreateContainer:      {"createContainer", ClassWrite},
		OpDeleteContainer:      {"deleteContainer", ClassUnknown},
		OpCreateTTL:            {"createTTL", ClassWrite},
		OpMultiRead:            {"multiRead", ClassRead},
		OpAuth:                 {"auth", ClassConnection},
		OpSetWatches:           {"setWatches", ClassWatch},
		OpSASL:                 {"sasl", ClassConnection},
		OpGetEphemerals:        {"getEphemerals", ClassRead},
		OpGetAllChildrenNumber: {"getAllChildrenNumber", ClassRead},
		OpSetWatches2:          {"setWatches2", ClassWatch},
		OpAddWatch:             {"addWatch", ClassWatch},
		OpWhoAmI:               {"whoAmI", ClassConnection},
	}
	internalOperations = [...]opInfo{
		-OpError:         {"error", ClassUnknown},
		-OpCreateSession: {"createSession", ClassUnknown},
		-OpCloseSession:  {"closeSession", ClassWrite},
	}
	keeperOperations = [...]opInfo{
		OpFilteredList - keeperOpFirst: {"filteredList", ClassRead},
		OpListWithData - keeperOpFirst: {"listWithData", ClassRead},

		OpKeeperCheckNotExists - keeperOpFirst: {"checkNotExists", ClassWrite},
		OpCreateIfNotExists - keeperOpFirst:    {"createIfNotExists", ClassWrite},
		OpRemoveRecursive - keeperOpFirst:      {"removeRecursive", ClassWrite},
		OpCheckStat - keeperOpFirst:            {"checkStat", ClassWrite},
		OpTryRemove - keeperOpFirst:            {"tryRemove", ClassWrite},
	}
	extensionOperations = [...]opInfo{
		OpLinearizable - extensionFirst:    {"linearizable", ClassSync},
		OpListPage - extensionFirst:        {"listPage", ClassRead},
		OpDeleteRecursive - extensionFirst: {"deleteRecursive", ClassWrite},
		OpCreateParents - extensionFirst:   {"createParents", ClassWrite},
		OpCheckNotExists - extensionFirst:  {"checkNotExists", ClassUnknown},
		OpCheckCzxid - extensionFirst:      {"checkCzxid", ClassUnknown},
		OpSetReplyLimit - extensionFirst:   {"setReplyLimit", ClassConnection},
		OpMirror - extensionFirst:          {"mirror", ClassWrite},
		OpCopy - extensionFirst:            {"copy", ClassConnection},
	}
)

func (o OpCode) info() opInfo {
	switch {
	case o >= 0 && int(o) < len(operations):
		return operations[o]
	case o >= keeperOpFirst && o <= keeperOpLast:
		return keeperOperations[o-keeperOpFirst]
	case o >= extensionFirst && int(o-extensionFirst) < len(extensionOperations):
		return extensionOperations[o-extensionFirst]
	case o < 0 && int(o) > -len(internalOperations):
		return internalOperations[-o]
	}
	return opInfo{}
}

// Class returns the operation's class: ClassUnknown if clients may not send it as a request.
func (o OpCode) Class() OpClass { return o.info().class }

// String returns ZooKeeper's name for the operation.
func (o OpCode) String() string {
	if name := o.info().name; name != "" {
		return name
	}
	return "op" + strconv.Itoa(int(o))
}
