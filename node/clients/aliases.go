package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/admission"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/audittrail"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/handshake"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/slowdown"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/stats"
)

// These types belong to internal packages, whose comments describe their fields.
type (
	// Activity is traffic of one client on one path.
	Activity = stats.Activity
	// Audited is an operation and its result, for the audit log.
	Audited = audittrail.Audited
	// ConnectionThrottle limits how fast clients connect.
	ConnectionThrottle = handshake.ConnectionThrottle
	// LongMessage is a request or a reply that was close to its limit, or above it.
	LongMessage = clientlog.LongMessage
	// Slowdown limits the requests and new sessions of some clients for a time.
	Slowdown = slowdown.Slowdown
	// Throttle sets when requests wait and when they are refused.
	Throttle = admission.Throttle
	// TokenDeficit is the state of the ConnectionThrottle.
	TokenDeficit = handshake.TokenDeficit
	// Traffic counts requests, replies and events.
	Traffic = stats.Traffic
)

// The results of audited operations.
const (
	Success = audittrail.Success
	Failure = audittrail.Failure
)
