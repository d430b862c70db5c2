// Package election implements a bully election: it finds the server that should lead, and suggests
// it. Safety does not depend on its result. It rests on Zab's discovery phase, in which a quorum
// durably promises an epoch.
//
// The package is pure. A caller owns one Core per server and feeds it time (Tick), messages from
// server_port (Step), refused connections (Refused) and the server's own state (SetLocal). After
// each call it carries out Ready: messages to send, and at most one Suggestion, to lead or to
// follow. The same inputs give the same outputs; the only randomness is the generator in Options.
//
// Servers are ranked by (epoch, counter, server number) of their last durable
// log record.
//
// The rules are in docs/internals/rules.md, each with its reason and its guard;
// comments cite them as (rule leader-stays).
package election
