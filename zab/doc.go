// Package zab implements atomic broadcast, modelled on ZooKeeper's Zab. A leader collects durable
// promises for its epoch from a quorum, brings all followers to one history, and then proposes
// transactions. A transaction is committed once a quorum has it on disk.
//
// The package is pure: no clock, goroutine, lock, file or socket. One Core is
// one server. Its caller
//
//  1. calls exactly one method at a time: Tick with the time, Lead or Follow on
//     the election's advice, LinkUp, LinkDown and DialFailed for connections to
//     leader_port, Step for messages, Persisted when disk work is done, LogRead,
//     SnapshotSent and SnapshotReceived for bulk transfers, Propose and
//     ReadIndex for clients;
//  2. then takes Ready and carries it out: the Persist operations strictly in
//     order by one writer, everything else in any order and at once.
//
// There is no "send after sync" list. The core produces a message that depends on durable state only
// after the caller has reported Persisted (rule durable-before-heard), so the caller cannot send it too
// early. Only persist operations and a leader's proposals may refer to state that is not durable yet.
//
// # Phases
//
// A server is Looking, Leading or Following (observers follow without a vote). A leader goes
// through Discovery (collect follower_info, choose an epoch above every accepted one, collect
// promises), sometimes Pull (copy the longer history of a follower), Synchronization (append the
// epoch record, bring followers to its own history) and Broadcast (the epoch record is committed).
//
// # Deviations from the published protocol
//
// docs/internals/protocol.md lists all of them, and says why each is safe. These shape the code most:
//
//   - The current epoch is not a file of its own. Each server appends the epoch record (e,0) after
//     the initial history of leader e, and acknowledging it is acknowledging NEWLEADER
//     (rule epoch-record).
//   - Followers send their epoch vector, from which the leader computes the last common record
//     (rule compare-epochs-not-zxids). It never compares last zxids to find it.
//   - One cursor per follower feeds history and live traffic alike
//     (rule one-cursor), and acknowledge and commit are cumulative
//     (rule cumulative-acknowledgements).
//   - A new leader may lack records that its followers have. It copies them
//     (rule adopt-longer-history).
//   - A follower that is a quorum with its leader commits what both have on disk (rule a-pair-commits). So it may be
//     ahead of its leader.
//   - A quorum confirms each sync (ReadIndex).
//
// # Invariants
//
//   - delivered <= committed <= last. A committed record is durable on a majority, not necessarily
//     on this server (rule apply-what-is-committed).
//   - Each record appended to a log directly follows the last one (rule no-gaps).
//   - The accepted epoch never decreases, and a server promises an epoch to one leader only
//     (rule one-promise-per-epoch).
//   - A leader commits only up to records of its own epoch (rule commit-own-epoch).
//   - A vote counts only if the configuration names the voter's data directory
//     (rule votes-belong-to-directories).
//   - What belongs to one link, offer, epoch or pull is in a value that is replaced with it, and Audit
//     checks the meaning of its fields (rule fields-mean-what-they-say).
package zab
