package tree

import "github.com/zabkeeper/zabkeeper/wire"

// operation is a row of the table that describes each kind of write. The zero value is invalid in every column, so
// TestEveryWriteHasAWholeRow fails if a row leaves one out. The linter checks that each switch over a column has all
// its cases.
//
// The columns are constants and not functions, because an indirect call would move every Step to the heap.
type operation struct {
	code   wire.OpCode // its number in requests
	number Op          // its number in transactions; onlyInMulti if it has none
	usage  usage
	record recordType
	action action
	access accessType
	growth growthType
	reply  replyType
	audit  string // its name in the audit log, which is ZooKeeper's; notAudited if it has none
}

// usage says where an operation may occur.
type usage uint8

const (
	alone usage = iota + 1
	inMulti
	anywhere
)

// recordType is the record of a request.
type recordType uint8

const (
	recordOwn recordType = iota + 1 // the operation is not a Step, and decodes its body itself
	recordCreate
	recordCreateTTL
	recordPath
	recordPathVersion
	recordSetData
	recordSetACL
	recordDeleteRecursive
	recordCheckCzxid
	recordCheckStat
	recordPathLimit
)

// action says how a Step is checked and applied.
type action uint8

const (
	actionOwn action = iota + 1 // the operation is not a Step; CheckForm and Tree.apply have a case for it
	actionCreate
	actionCreateParents
	actionDelete
	actionDeleteRecursive
	actionSetData
	actionSetACL
	actionCheck
	actionCheckNotExists
	actionCheckCzxid
	actionReap
	actionKeeperCheckNotExists
	actionCreateIfNotExists
	actionRemoveRecursive
	actionCheckStat
	actionTryRemove
)

// accessType says what the access rules must allow.
type accessType uint8

const (
	accessRead accessType = iota + 1
	accessWrite
	accessCreate
	accessControl
	accessOfSteps
	accessConfig    // it counts as a change of /zookeeper/config, because a new member gets every znode
	accessElsewhere // it names no client's znode, and only operators or servers may send it
)

// growthType says how an operation changes Tree.Bytes, and so how the memory limit applies to it.
type growthType uint8

const (
	growthNone growthType = iota + 1 // it never enlarges the tree, and frees nothing that a multi could use
	addsNode
	addsNodeAndParents
	changesData
	changesACL
	freesNode
	mayFreeNode
	freesSubtree
	growthOfSteps
	growthUnlimited // never refused: a copy must match its original, and members must be stored
)

// replyType is the body of a successful reply, or of a result in a multi.
type replyType uint8

const (
	replyEmpty replyType = iota + 1
	replyPath
	replyPathStat
	replyPathStatCount
	replyStat
	replyCount
	replyConfig
	replyResults
	replyMirror
)

const (
	onlyInMulti Op = 255
	notAudited     = "-"
)

var operations = [...]operation{
	{wire.OpCreate, OpCreate, anywhere, recordCreate, actionCreate, accessCreate, addsNode, replyPath, "create"},
	{wire.OpCreate2, OpCreate2, anywhere, recordCreate, actionCreate, accessCreate, addsNode, replyPathStat, "create"},
	{wire.OpCreateContainer, OpCreateContainer, anywhere, recordCreate, actionCreate, accessCreate, addsNode, replyPathStat, "create"},
	{wire.OpCreateTTL, OpCreateTTL, anywhere, recordCreateTTL, actionCreate, accessCreate, addsNode, replyPathStat, "create"},
	{wire.OpCreateParents, OpCreateParents, anywhere, recordCreateTTL, actionCreateParents, accessCreate, addsNodeAndParents,
		replyPathStatCount, "create"},
	{wire.OpDelete, OpDelete, anywhere, recordPathVersion, actionDelete, accessControl, freesNode, replyEmpty, "delete"},
	{wire.OpDeleteRecursive, OpDeleteRecursive, anywhere, recordDeleteRecursive, actionDeleteRecursive, accessControl, freesSubtree,
		replyCount, "delete"},
	{wire.OpSetData, OpSetData, anywhere, recordSetData, actionSetData, accessWrite, changesData, replyStat, "setData"},
	{wire.OpSetACL, OpSetACL, alone, recordSetACL, actionSetACL, accessControl, changesACL, replyStat, "setAcl"},

	{wire.OpCheck, onlyInMulti, inMulti, recordPathVersion, actionCheck, accessRead, growthNone, replyEmpty, notAudited},
	{wire.OpCheckNotExists, onlyInMulti, inMulti, recordPath, actionCheckNotExists, accessRead, growthNone, replyEmpty, notAudited},
	{wire.OpCheckCzxid, onlyInMulti, inMulti, recordCheckCzxid, actionCheckCzxid, accessRead, growthNone, replyEmpty, notAudited},

	{wire.OpMulti, OpMulti, alone, recordOwn, actionOwn, accessOfSteps, growthOfSteps, replyResults, "multiOperation"},
	{wire.OpReconfig, OpReconfig, alone, recordOwn, actionOwn, accessConfig, growthUnlimited, replyConfig, "reconfig"},
	// These steps are not audited, because they copy changes that were made in another cluster.
	{wire.OpMirror, OpMirror, alone, recordOwn, actionOwn, accessElsewhere, growthUnlimited, replyMirror, notAudited},
	// This is not audited itself. Instead, the audit log has an entry for each ephemeral znode of the session.
	{wire.OpCloseSession, OpCloseSession, alone, recordOwn, actionOwn, accessElsewhere, growthNone, replyEmpty, notAudited},

	// Only servers send these.
	{wire.OpCreateSession, OpCreateSession, alone, recordOwn, actionOwn, accessElsewhere, growthNone, replyEmpty, notAudited},
	{wire.OpDeleteContainer, OpReap, alone, recordPath, actionReap, accessElsewhere, growthNone, replyEmpty, notAudited},

	// These need format 3.
	{wire.OpKeeperCheckNotExists, opKeeperCheckNotExists, anywhere, recordPathVersion, actionKeeperCheckNotExists, accessRead, growthNone,
		replyEmpty, notAudited},
	{wire.OpCreateIfNotExists, opCreateIfNotExists, anywhere, recordCreate, actionCreateIfNotExists, accessCreate, addsNode, replyPath, "create"},
	{wire.OpRemoveRecursive, opRemoveRecursive, anywhere, recordPathLimit, actionRemoveRecursive, accessControl, freesSubtree,
		replyEmpty, "delete"},
	{wire.OpCheckStat, opCheckStat, anywhere, recordCheckStat, actionCheckStat, accessRead, growthNone, replyEmpty, notAudited},
	{wire.OpTryRemove, opTryRemove, anywhere, recordPathVersion, actionTryRemove, accessControl, mayFreeNode, replyEmpty, "delete"},
}

// noOperation stands in for the row of every operation that is not in the table. Decoding a Step with it always fails.
var noOperation = operation{0, 0, alone, recordOwn, actionOwn, accessElsewhere, growthNone, replyEmpty, notAudited}

// byCode has the rows of ZooKeeper's usual operations, and byNumber those of all transactions.
var byCode, byNumber = indexOperations()

func indexOperations() (codes [32]*operation, numbers [256]*operation) {
	for i := range operations {
		row := &operations[i]
		if row.code >= 0 && int(row.code) < len(codes) {
			codes[row.code] = row
		}
		if row.number != onlyInMulti {
			numbers[row.number] = row
		}
	}
	return codes, numbers
}

// operationOf returns the row of a request's or a step's number.
func operationOf(code wire.OpCode) *operation {
	if code >= 0 && int(code) < len(byCode) && byCode[code] != nil {
		return byCode[code]
	}
	for i := range operations {
		if operations[i].code == code {
			return &operations[i]
		}
	}
	return &noOperation
}

// operation returns the row of a transaction's number.
func (op Op) operation() *operation {
	if row := byNumber[op]; row != nil {
		return row
	}
	return &noOperation
}

// OpFor returns the transaction type for a client's write, or false when the operation is not a write.
func OpFor(op wire.OpCode) (Op, bool) {
	isWrite := op.Class() == wire.ClassWrite || op.Class() == wire.ClassReconfig
	if row := operationOf(op); row != &noOperation && row.number != onlyInMulti {
		return row.number, isWrite
	}
	return Op(op), isWrite
}

// code is the inverse of OpFor.
func (op Op) code() wire.OpCode {
	if row := byNumber[op]; row != nil {
		return row.code
	}
	return wire.OpCode(op)
}

// AuditName returns the name of a transaction's operation in the audit log, or "" if the operation is not audited.
func (op Op) AuditName() string {
	if op == OpSetFormat {
		return op.String()
	}
	// OpSetConfig is what a reconfig becomes once the leader has accepted it.
	if op == OpSetConfig {
		op = OpReconfig
	}
	return op.operation().auditName()
}

// AuditName returns the name of the step's operation in the audit log, or "" if the operation is not audited.
func (s *Step) AuditName() string { return operationOf(s.Op).auditName() }

func (o *operation) auditName() string {
	if o.audit == notAudited {
		return ""
	}
	return o.audit
}
