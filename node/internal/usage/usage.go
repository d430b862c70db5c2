// Package usage names the parts of a server's memory that clients can make grow, and holds the rules that follow from their limits.
//
// Contract. The package measures nothing: the caller passes the bytes. MaxReconnectThresholds has its own lock, which may be taken while any
// other is held.
package usage

// Part is a part of the state that clients can make grow. Each has its own limit, so that a leak of one does not stop the others.
type Part int

// The parts.
const (
	Tree Part = iota
	Watches
	Sessions
	Parts // their number
)

func (p Part) String() string { return [...]string{"tree", "watches", "sessions"}[p] }

// LimitSettingName returns the name of a part's limit.
func LimitSettingName(p Part) string { return p.String() + "_bytes_max" }

// Usage is the memory of a part.
type Usage struct {
	Part  Part
	Bytes int64
	Max   int64 // 0 for no limit
}

// NearLimit reports whether at least three quarters of the limit are used, so that operators should act.
func (u Usage) NearLimit() bool { return u.Max > 0 && u.Bytes >= u.Max-u.Max/4 }

// TreeLowWaterBytes returns the size below which a full tree accepts growth again. The arguments are the tree's present
// size and this server's limit, which is 0 if there is none. It is the leader's limit that refuses growth, and that
// limit may be lower than this server's. So the result is based on the smaller of the present size and this server's
// limit.
func TreeLowWaterBytes(bytes, limit int64) int64 {
	if limit > 0 {
		bytes = min(bytes, limit)
	}
	return bytes - bytes/32
}
