package recipes

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// An infix is the part of a znode's name between the contender's ID and the sequence number. We use the same ones as kazoo.
const (
	infixLock = "__lock__"
	infixRead = "__rlock__"

	infixCuratorLock  = "lock-" // InterProcessMutex and LeaderSelector; also go-zookeeper's Lock
	infixCuratorLatch = "latch-"
	infixCuratorWrite = "__WRIT__"
	infixCuratorRead  = "__READ__"
)

var (
	curatorInfixes = []string{infixCuratorLock, infixCuratorLatch, infixCuratorWrite, infixCuratorRead}
	writerInfixes  = []string{infixLock, infixCuratorLock, infixCuratorLatch, infixCuratorWrite}
	readerInfixes  = []string{infixRead, infixCuratorRead}
	allInfixes     = slices.Concat(readerInfixes, writerInfixes)
)

// Servers append ten digits to the name of a sequential znode. After 9999999999 zabkeeper
// appends the letter a and nineteen digits.
const (
	sequenceDigits     = 10
	sequenceLongDigits = 19
)

// sequence splits the name of a sequential znode into its prefix and its number.
func sequence(name string) (prefix string, number int64, ok bool) {
	if cut := len(name) - sequenceLongDigits; cut > 0 && name[cut-1] == 'a' {
		if number, err := strconv.ParseUint(name[cut:], 10, 63); err == nil {
			return name[:cut-1], int64(number), true
		}
	}
	if len(name) < sequenceDigits {
		return "", 0, false
	}
	cut := len(name) - sequenceDigits
	if cut > 1 && name[cut-1] == '-' && (name[cut-2] == '_' || name[cut-2] == '-') { // "__lock__-2147483648": the counter wrapped
		cut--
	}
	number, err := strconv.ParseInt(name[cut:], 10, 64)
	return name[:cut], number, err == nil
}

// member is a sequential znode in a queue.
type member struct {
	name   string
	number int64
	id     string // the name without infix and number
}

// queueOf returns the children that have one of the infixes before their number, in the order
// of their numbers.
func queueOf(names []string, infixes ...string) []member {
	var queue []member
	for _, name := range names {
		prefix, number, ok := sequence(name)
		if i := slices.IndexFunc(infixes, func(m string) bool { return strings.HasSuffix(prefix, m) }); ok && i >= 0 {
			queue = append(queue, member{name, number, strings.TrimSuffix(prefix, infixes[i])})
		}
	}
	return inQueueOrder(queue)
}

func inQueueOrder(queue []member) []member {
	slices.SortFunc(queue, func(a, b member) int { return cmp.Compare(a.number, b.number) })
	return queue
}

// contendersOf is queueOf without the extra znodes that our contenders have for Curator. A contender's
// first znode alone decides whether it is in the queue.
func contendersOf(names []string, infixes ...string) []member {
	return queueOf(slices.DeleteFunc(slices.Clone(names), isForCurator), infixes...)
}

func isForCurator(name string) bool {
	if len(name) <= idLength {
		return false
	}
	hasInfix := func(infix string) bool { return strings.HasPrefix(name[idLength:], infix) }
	return slices.ContainsFunc(curatorInfixes, hasInfix) && isPlainID(name[:idLength])
}
