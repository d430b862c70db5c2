// Package election implements a bully election: it finds the server that should lead, and suggests
// it. It takes the place of the leader oracle in the Zab paper. Safety does not depend on the result:
// a wrong winner, or two winners at once, only cost time, because package zab lets a server lead only
// after a quorum has durably promised its epoch.
//
// The package is pure. A caller owns one Core per server and feeds it time (Tick), messages from server_port (Step),
// refused connections (Refused) and the server's own state (SetLocal). After each call it acts on Ready: messages to
// send, and at most one Suggestion, to lead or to follow. The same inputs give the same outputs; the only randomness is
// the generator in Options.
//
// Beside these five methods, a caller needs LeaderEstablished, LeaderFailed and FollowFailed, with which
// it reports how a suggestion has turned out. The Example runs an election alone, and examples/broadcast
// joins it with package zab. The times have the type zab.Millis. The transcripts in testdata show elections
// message by message.
//
// # Heartbeats
//
// Every server sends heartbeats to all others, whether or not it has a leader (heartbeats.go). Only
// an observer with an established leader sends none to other observers. A heartbeat has the sender's
// role, leader and rank, and lists the servers that the sender hears. So each server knows which links
// work in both directions, and who could lead, before an election begins.
//
// The rank is the zxid of the last durable record, then the server number. The highest rank has the
// most recent log, and so has the least to copy before it can lead.
//
// # An election
//
// A server without a leader is in one of three phases: probing, campaigning or standingBy. After each
// input, advance takes the next step (candidacy.go).
//
//  1. In any phase, if a peer reports that it is an established leader, the server follows it
//     (establishedLeader). So a server that restarts does not disturb a working cluster. As an exception, a server
//     briefly ignores reports about the leader that it has just left, because they may be outdated (mayBeOutdated).
//  2. A probing server waits until it is eligible, and hears a quorum that has no leader (mayCampaign).
//     If a peer with a higher rank can win, it stands by for that peer. Otherwise it stands as a
//     candidate, and sends Election to the voters (becomeCandidate).
//  3. A voter answers LeaderIs if it has a live leader, HigherID (a veto) if it outranks the candidate
//     and could win itself, and LowerID (support) otherwise (stepElection). One veto makes the
//     candidate stand by. Support is not a promise: a voter may support several candidates.
//  4. The candidate wins once a quorum supports it, and the other connected voters have answered or have
//     had time to (hasWon). It suggests that its server lead, and sends Coordinator. The others suggest
//     that their servers follow it (stepCoordinator). Zab's discovery phase begins.
//  5. Without a quorum in time, the candidate sends Withdraw, backs off and probes again (withdraw).
//
// # When the winner cannot lead
//
// A plain bully election would elect the same broken server for ever. So the caller reports how each suggestion turned
// out, and the election backs off (penalties.go): a winner that failed to lead does not stand for election for a while.
// A peer is ignored for a while if its leader_port does not answer, or if it vetoes others and then does not win. If
// two servers win at once, one gives up (maybeConcede).
//
// The rules are in docs/internals/rules.md, each with its reason and its guard;
// comments cite them as (rule leader-stays).
package election
