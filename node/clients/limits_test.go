package clients

import "time"

// The limits of the internal packages, as the manual and their contracts state them.
const (
	catchUpTime        = 2 * time.Second
	leaderWaitMax      = time.Second
	lingerMax          = 10 * time.Second
	deliveryCheckEvery = time.Second
	expiryPeriod       = 10 * time.Second
	expiryLinesMax     = 100
	setWatchesBytesMax = 8 << 20
	loopTokenPeriods   = 4
	exemptedMax        = 256
	restoringMax       = 8
	watchBytesBorrowed = 4 << 10
	samplesMax         = 1024
	samplePathBytesMax = 200
	activityPeriods    = 5
)
