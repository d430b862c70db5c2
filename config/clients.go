package config

import "time"

// LocalSessions configures sessions that only one server knows. Opening one costs no transaction.
type LocalSessions struct {
	Enabled bool `toml:"enabled"`
	Upgrade bool `toml:"upgrade"` // turn a local session into a global one when it creates an ephemeral node
}

// Throttle says when requests wait and when they are refused.
type Throttle struct {
	Requests       int           `toml:"requests" range:"0,1<<24"`
	RefuseWait     time.Duration `toml:"refuse_wait" range:"0,1h"`
	LargeThreshold int           `toml:"large_threshold" range:"0,15<<20"`
	LargeBytesMax  int           `toml:"large_bytes_max" range:"1024,1<<40"`
}

// ConnectionThrottle limits the rate of new connections with a token bucket.
type ConnectionThrottle struct {
	Tokens    int           `toml:"tokens" range:"0,1<<24"` // size of the bucket; 0 means no limit
	FillTime  time.Duration `toml:"fill_time" range:"1ms,1h"`
	FillCount int           `toml:"fill_count" range:"1,1<<24"`

	// While the bucket is empty, the server refuses a random share of new connections. That share grows by DropIncrease
	// every FreezeTime. A FreezeTime of 0 disables this.
	FreezeTime   time.Duration `toml:"freeze_time" range:"0,1h"`
	DropIncrease float64       `toml:"drop_increase" range:"0,1"`
	DropDecrease float64       `toml:"drop_decrease" range:"0,1"`
	// DecreaseRatio says when the refused share shrinks: only while no more than this fraction of the bucket is empty.
	DecreaseRatio float64 `toml:"decrease_ratio" range:"0,1"`

	WeightEnabled bool `toml:"weight_enabled"` // take tokens according to the cost of a connection
	GlobalWeight  int  `toml:"global_session_weight" range:"1,1<<16"`
	LocalWeight   int  `toml:"local_session_weight" range:"1,1<<16"`
	RenewWeight   int  `toml:"renew_session_weight" range:"1,1<<16"`
}

func (c *Config) validateWatchHistory(p *Problems) {
	if c.ReplayWatchEvents && c.WatchHistoryBytes == 0 {
		p.addSetting("replay_watch_events", "", "there are no events to replay, because watch_history_bytes is 0",
			"remove one of the two settings")
	}
	if c.WatchHistoryBytes == 0 && c.ResultHistoryBytes > 0 && c.ResultHistoryBytes != Defaults().ResultHistoryBytes {
		p.addSetting("result_history_bytes", "", "no connection can move without its events, and watch_history_bytes is 0",
			"remove one of the two settings")
	}
}

// validateThrottle checks that the bucket has enough tokens for every kind of connection.
func (c *Config) validateThrottle(p *Problems) {
	throttle := &c.ConnectionThrottle
	if heaviest := max(throttle.GlobalWeight, throttle.LocalWeight, throttle.RenewWeight); throttle.WeightEnabled && throttle.Tokens > 0 &&
		throttle.Tokens < heaviest {
		p.addSetting("connection_throttle.tokens", "",
			"less than the weight of one session, so some clients could never connect",
			"make it at least as large as the largest weight")
	}
}
