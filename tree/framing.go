package tree

import "encoding/binary"

// Several encoded transactions can be sent in one buffer. Each is framed: it is preceded by its length as a u32.

// AppendFramed appends the length and the encoded form of txn.
func AppendFramed(dst []byte, txn *Transaction) []byte {
	start := len(dst)
	dst = AppendTransaction(append(dst, 0, 0, 0, 0), txn)
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// Frame is AppendFramed for a transaction that is already encoded.
func Frame(dst, txn []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(txn))), txn...)
}

// FramedBytes returns how many bytes Frame appends for txn.
func FramedBytes(txn []byte) int { return 4 + len(txn) }

// CutFramed splits off the first transaction of b. ok is false if b holds no complete one.
func CutFramed(b []byte) (txn, rest []byte, ok bool) {
	if len(b) < 4 || uint64(binary.LittleEndian.Uint32(b)) > uint64(len(b)-4) {
		return nil, nil, false
	}
	n := 4 + int(binary.LittleEndian.Uint32(b))
	return b[4:n], b[n:], true
}

// EachFramed calls fn for every transaction in b.
func EachFramed(b []byte, fn func(txn []byte)) {
	for txn, rest, ok := CutFramed(b); ok; txn, rest, ok = CutFramed(rest) {
		fn(txn)
	}
}
