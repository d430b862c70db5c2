package remedy

// This file has all that messages advise about lost data (design note "Messages state facts"). A server sees only its own copy,
// so it cannot know which one is the newest.

// These are addresses in the manual. No punctuation may follow them, because readers would copy it too.
const (
	// Procedure is the one procedure for every recovery.
	Procedure = "docs/operate/disaster-recovery.md#which-copy-is-the-newest"
	// WhatToDo is the overview of incidents.
	WhatToDo = "docs/operate/disaster-recovery.md#what-to-do-when"
	// FailedDisk is the procedure for a server that has stopped because of its disk.
	FailedDisk = "docs/operate/damage.md#a-running-server-stops"
	// NoLeader has the way out of an interrupted bootstrap.
	NoLeader = "docs/troubleshooting.md#there-is-no-leader"
)

// ReplaceData returns the advice for one lost or damaged disk, which ends a message. It destroys nothing. Its condition is
// that the others serve clients, because a restored server and the winner of an election lead without a quorum.
//
// A server that knows of committed writes which only it has must not give this advice.
func ReplaceData(dir string) string {
	return "if the other servers serve clients, move the content of " + dir + " aside, and that of any dataLogDir, but leave myid, " +
		"and start the server, which copies their data; otherwise delete nothing, and see " + Procedure
}
