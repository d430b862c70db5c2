package diagnosis

import (
	"slices"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
)

// Code names a kind of problem, for programs and for searching.
type Code string

// The codes. The catalogue describes them.
const (
	WritesMissing      Code = "writes_missing"
	DiskFull           Code = "disk_full"
	DiskStuck          Code = "disk_stuck"
	VotersMissing      Code = "voters_missing"
	NoLeader           Code = "no_leader"
	WritesWait         Code = "writes_wait"
	MemoryFull         Code = "memory_full"
	DiskLimit          Code = "disk_limit"
	DataDamaged        Code = "data_damaged"
	TwoClusters        Code = "two_clusters"
	TreesDiffer        Code = "trees_differ"
	TreeIncomplete     Code = "tree_incomplete"
	ServerDown         Code = "server_down"
	NoAnswer           Code = "no_answer"
	TLSFailed          Code = "tls_failed"
	Stalled            Code = "stalled"
	NoService          Code = "not_serving"
	NotInSync          Code = "not_in_sync"
	NoSpare            Code = "no_spare"
	MemoryLow          Code = "memory_low"
	SnapshotsFail      Code = "snapshots_fail"
	DiskLimitNear      Code = "disk_limit_near"
	AuditLogLarge      Code = "audit_log_large"
	DiskLow            Code = "disk_low"
	FilesLow           Code = "files_low"
	RenewalRejected    Code = "renewal_rejected"
	CertificateExpires Code = "certificate_expires"
	ReloadFailed       Code = "reload_failed"
	RestartPending     Code = "restart_pending"
	MembersDiffer      Code = "members_differ"
	RulesDiffer        Code = "rules_differ"
	RequirementsDiffer Code = "requirements_differ"
	LoginsDiffer       Code = "logins_differ"
	SettingsDiffer     Code = "settings_differ"
	ClockDiffers       Code = "clock_differs"
	ReplacedRuns       Code = "replaced_runs"
	TableOutdated      Code = "table_outdated"
	Waiting            Code = "waiting"
	BackupsOld         Code = "backups_old"
	BackupRefused      Code = "backup_refused"
	FaultsInjected     Code = "faults_injected"
	Reported           Code = "reported"
	LeaderChanges      Code = "leader_changes"
	Pauses             Code = "pauses"
	SlowDisk           Code = "slow_disk"
	SlowRequests       Code = "slow_requests"
	LargeZnode         Code = "large_znode"
	QuotaExceeded      Code = "quota_exceeded"
	ReapingBehind      Code = "reaping_behind"
	SessionsExpired    Code = "sessions_expired"
)

// TooFewStay explains why a node table that removes too many voters can never take effect. Both the servers and the
// preview of a change report it.
const TooFewStay = "a table cannot remove half of the votes or more: use 'zabkeeper node remove'; " +
	"if those servers are lost for good, see " + remedy.Procedure

// Severity says how soon an operator must act.
type Severity string

// The severities.
const (
	OK       Severity = "ok"
	Notice   Severity = "notice"   // it has happened in the last minutes, and may be over
	Warning  Severity = "warning"  // clients are served, but an operator must act
	Critical Severity = "critical" // requests fail, or data is at risk
)

// Entry is what the catalogue says about a code.
type Entry struct {
	Code     Code
	Severity Severity
	Section  string // the anchor of a heading in docs/troubleshooting.md
	Summary  string
	Next     string
}

const shrinkTheTree = "If other files fill the disks, move those elsewhere. Otherwise run 'zabkeeper top' to find the subtree that has grown. " +
	"If it is not needed, remove it with 'zabkeeper deleteall'. Otherwise enlarge the disks."

// FreeTheDisk replaces the advice for DiskLimit and DiskLimitNear if other files are known to fill a server's disk.
const FreeTheDisk = "Other files fill the disk, and the tree is small. Move those files elsewhere, or enlarge the disk. " +
	"After a move from ZooKeeper, look at its folder version-2. Leave zabkeeper's own snapshots and log alone."

// Catalogue has all codes, the most urgent first, and causes before their effects.
var Catalogue = []Entry{
	{WritesMissing, Critical, "the-cluster-lacks-committed-writes", "The cluster lacks committed writes that one of its servers still has.",
		"Keep that server's data, which may be the only copy. Stop the applications, because their next writes go into a history without those. " +
			"Then see " + remedy.Procedure},
	{DiskFull, Critical, "a-disk-is-full", "A disk is full.",
		"Enlarge the disk, or remove other programs' files from it. Delete nothing in the data directory."},
	{DiskStuck, Critical, "a-disk-is-stuck", "A disk is stuck.",
		"Look for I/O errors in dmesg, and for a frozen or detached volume. Stop no other server until the disk works."},
	{VotersMissing, Critical, "a-server-does-not-serve-clients", "The restored cluster serves no clients until all its voters have the data.",
		"If the other servers still serve clients, leave them alone. Otherwise start the missing voters with the same node table. " +
			"If one is lost, delete its row everywhere, and restart the servers. " +
			"If one has data of its own, that may have later writes, so see " + remedy.Procedure},
	{NoLeader, Critical, "there-is-no-leader", "There is no leader, so nothing can be written.",
		"Start the servers that are stopped, and check that they reach each other. Never wipe a data directory now. " +
			"If a disk was lost or restored, first see " + remedy.Procedure},
	{WritesWait, Critical, "a-disk-is-stuck", "Writes are not being committed.",
		"Check the disks and the network of the servers that lag."},
	{MemoryFull, Critical, "memory-runs-out", "A memory limit is reached, and requests are refused.",
		"Run 'zabkeeper top' to see who uses the memory. Free some of it, or raise the limit."},
	{DiskLimit, Critical, "a-disk-is-full", "The tree is as large as the disks can carry, and growth is refused.",
		shrinkTheTree},
	{DataDamaged, Critical, "a-server-does-not-serve-clients", "Stored data is damaged.",
		"Read the server's log. Do not restart it, because it repairs the data from its memory."},
	{TwoClusters, Critical, "a-server-does-not-serve-clients", "The servers belong to different clusters, so their clients see different trees.",
		"Check the node table and the data directory with which each server was started. Stop the one that does not belong."},
	{TreesDiffer, Critical, "the-trees-differ", "The servers have different trees, so their clients get different answers.",
		"If 'zabkeeper status' names a majority, stop the server that differs, move its data aside once the others serve clients, and start it. Otherwise stop no server."},
	{TreeIncomplete, Critical, "a-server-does-not-serve-clients", "The tree is incomplete, so clients cannot use it.",
		"Wait for the import, restore or copy that is replacing the tree. If it was interrupted, run it again."},

	{FaultsInjected, Warning, "requests-are-slow", "A server is slowed down or cut off on purpose.",
		"When the test is over, run 'zabkeeper fault ADDRESS none'."},
	{ServerDown, Warning, "a-server-is-down", "A server is not running.",
		"Read the end of its log, and start it again. If it runs, check its address."},
	{NoAnswer, Warning, "a-server-is-down", "A server does not answer.",
		"Check that its machine and its process run, and that the network reaches it. Then read its log."},
	{TLSFailed, Warning, "a-command-fails-with-a-tls-error", "A server cannot be asked because of TLS.",
		"Name the cluster's CA with --ca and your certificate with --cert, and check the dates and names in the certificates."},
	{Stalled, Warning, "a-server-freezes", "A server has stopped handling requests.",
		"Check its machine for swapping and for a CPU limit, and read its log."},
	{ReplacedRuns, Warning, "a-replaced-server-still-runs", "A server that was replaced still runs.",
		"Stop the former server, and keep it from starting again. Move its data directory aside before you use that machine again."},
	{TableOutdated, Warning, "a-server-does-not-serve-clients", "A server without data has an outdated node table.",
		"Write the current members into its node table, and restart it. 'zabkeeper get /zookeeper/config' shows them."},
	{NoService, Warning, "a-server-does-not-serve-clients", "A server does not serve clients.",
		"Repair what it waits for. If it is catching up, let it: a restart only delays that."},
	{NotInSync, Warning, "one-more-failure-would-stop-writes", "A server is not in sync.",
		"Wait if it is catching up. Otherwise check its disk and its network."},
	{NoSpare, Warning, "one-more-failure-would-stop-writes", "One more failure would stop writes.",
		"Keep the remaining servers running, and repair the others. 'zabkeeper status' shows why they do not count."},
	{MemoryLow, Warning, "memory-runs-out", "Memory is running out.",
		"Run 'zabkeeper top' to see who uses the memory. Growth is refused at 100%."},
	{SnapshotsFail, Warning, "a-disk-is-full", "A server cannot write snapshots, so its log will fill the disk.",
		"Read the reason in the server's log. Check the free space with 'df -h', the free inodes with 'df -i', and the directory's permissions."},
	{DiskLimitNear, Warning, "a-disk-is-full", "The tree is getting too large for a disk.",
		shrinkTheTree},
	{AuditLogLarge, Warning, "a-disk-is-full", "The audit log is filling the data's disk.",
		"Rotate the audit log, and move its older files to another disk. Before the disk is full, the server drops new entries."},
	{DiskLow, Warning, "a-disk-is-full", "A disk is nearly full.",
		"Enlarge the disk, or remove other programs' files from it. Writes wait when most servers have a full disk."},
	{FilesLow, Warning, "file-descriptors-run-out", "File descriptors are running out.",
		"Find the clients with the most connections with 'zabkeeper top --sort sessions', or raise LimitNOFILE."},
	{RenewalRejected, Warning, "a-certificate-expires", "A server cannot use its new certificate, and may not rejoin after a restart.",
		"Correct the files before you stop that server. 'zabkeeper config check' tests them."},
	{CertificateExpires, Warning, "a-certificate-expires", "A certificate must be renewed.",
		"Replace the file, for example with 'zabkeeper cert'. The server uses the new one without a restart."},
	{ReloadFailed, Warning, "a-change-of-the-settings-has-no-effect", "A reload has failed, so old users, passwords and access rules may still apply.",
		"Read the reason in the server's log. Correct a mistake and reload again, or else restart the server."},
	{RulesDiffer, Warning, "the-access-rules-differ", "The servers have different access rules, so clients may get around them.",
		"Give all servers the same access_file, and reload them. Upgrade those that are too old for it."},
	{RequirementsDiffer, Warning, "the-access-rules-differ", "Some servers admit clients that others refuse.",
		"Give all servers the same enforce_auth, tls.required and tls.clients, and restart them one at a time."},
	{LoginsDiffer, Warning, "the-access-rules-differ", "The servers may give a Kerberos principal different rights.",
		"Write the same kerberos.keepUnmappedNames on all servers, and restart them one at a time. Both values admit every trusted realm."},
	{ClockDiffers, Warning, "a-clock-is-wrong", "The clocks of the servers differ.",
		"Set the clock, and keep it right with NTP. The server needs no restart."},
	{MembersDiffer, Warning, "the-members-differ-from-the-list", "A change of the members is not complete.",
		"Do what 'zabkeeper status' says it waits for: usually, start or restart some servers with the same table."},
	{Waiting, Warning, "a-server-does-not-serve-clients", "A migration or another change is not complete.",
		"Complete the migration, restore or change of members that is under way."},
	{BackupsOld, Warning, "backups-are-old", "The backups are old.",
		"Read the messages of 'zabkeeper backup create', and start it if it has exited."},
	{RestartPending, Warning, "a-change-of-the-settings-has-no-effect", "Changed settings await a restart.",
		"Restart these servers one at a time, each when 'zabkeeper status --may-stop' allows it."},
	{Reported, Warning, "a-server-does-not-serve-clients", "A server reports a problem.",
		"Read the server's log."},

	{BackupRefused, Notice, "backups-are-old", "A backup job of zabkeeper 0.18.0 is refused, and may archive nothing.",
		"Run the job with the new version, as the changelog's upgrade steps say. The server's log has the job's address."},
	{LeaderChanges, Notice, "the-leader-keeps-changing", "The leader has changed several times.",
		"Run 'zabkeeper status --watch', or read the log, to see the reason for each change."},
	{Pauses, Notice, "a-server-freezes", "A server has frozen several times.",
		"Check its machine for swapping, a CPU limit, other busy programs, and pauses of the virtual machine."},
	{SlowDisk, Notice, "requests-are-slow", "A disk is slow.",
		"Give the transaction log a disk that nothing else uses. Every write waits for the disks of a majority."},
	{SlowRequests, Notice, "requests-are-slow", "Requests are slow.",
		"Run 'zabkeeper top' to find a client that floods the cluster. Then check the disks and the network."},
	{LargeZnode, Notice, "a-znode-is-too-large", "A znode or its list of children is close to the size at which clients are disconnected, or above it.",
		"Shrink the znode, or delete children that are not needed. Or raise jute.maxbuffer on the clients and frame_bytes_max on the servers."},
	{QuotaExceeded, Notice, "memory-runs-out", "A hard quota has refused writes.",
		"Run 'zabkeeper listquota' to see each quota's use. Delete znodes that are not needed, or raise the limit with 'zabkeeper setquota'."},
	{ReapingBehind, Notice, "memory-runs-out", "The removal of empty containers and expired TTL znodes is behind.",
		"If this lasts, raise reap_max on all servers, or znode.container.maxPerMinute in a zoo.cfg."},
	{SettingsDiffer, Notice, "the-access-rules-differ", "The servers have different rules, limits or logins, so a request may work at one and fail at another.",
		"Unless that is intended, give all servers the same values. Reload them for users and passwords, or else restart them one at a time. " +
			"'zabkeeper config show' compares all settings."},
	{SessionsExpired, Notice, "a-session-has-expired", "Sessions have expired.",
		"Search the servers' logs for 'session expired', which names each client."},
}

// guide is the page whose sections the catalogue names.
const guide = "https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md"

// rank returns the index of a code in the catalogue. A code from a later version counts as Reported.
func (c Code) rank() int {
	i := slices.IndexFunc(Catalogue, func(e Entry) bool { return e.Code == c })
	if i < 0 {
		return Reported.rank()
	}
	return i
}

// Entry returns what the catalogue says about the code.
func (c Code) Entry() Entry { return Catalogue[c.rank()] }

// Guide returns the URL of the section on this problem.
func (e Entry) Guide() string { return guide + "#" + e.Section }

// MarshalZerologObject adds the code and the next step to a line of the log, whose message is the evidence. Use it with
// EmbedObject. The empty code adds nothing.
func (c Code) MarshalZerologObject(line *zerolog.Event) {
	if c != "" {
		line.Str("code", string(c)).Str("next", c.Entry().Next)
	}
}
