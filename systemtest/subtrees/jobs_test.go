package subtrees

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// job is a row of 'make bench-commands'. Its lines are arguments of zabkeeper, with the words that workbench defines.
// The trees /app and /same are equal, /other has other values, and /small has a tenth of the znodes.
type job struct {
	name          string // begins with the command, or the recipe's type
	line          string
	before, after []string
	// requests is how many facts about each znode a plain walk fetches to learn the same, or 0 if no walk compares.
	requests int
	zkCli    string // the same job in ZooKeeper's shell
	kazoo    bool   // testdata/jobs.py has the same job
	status   int    // the exit status
	endless  bool   // it is ended when it has printed a line for each znode
	anyShape bool   // it does not use the trees
	onPage   bool   // the page of benchmarks shows it
}

var (
	withCopy    = []string{"import EXPORT SERVER/copy"}
	withoutCopy = []string{"cli SERVER deleteall /copy"}
	withBackup  = []string{"import EXPORT SERVER/copy", "backup create BACKUPS SERVER"}
)

const undo = "backup restore --auth " + superLogin + " --path /copy BACKUPS LINK"

var jobs = []job{
	{name: "history", line: "history DATA"}, // first, because the other jobs lengthen the log
	{name: "ls", line: "cli LINK ls /app"},
	{name: "ls -l", line: "cli LINK ls -l /app"},
	{name: "ls --page", line: "cli LINK ls --page 100 /app"},
	{name: "ls -R", line: "cli LINK ls -R /app", requests: 1, zkCli: "ls -R /app", onPage: true},
	{name: "ls -R --values", line: "cli LINK ls -R --values /app", requests: 2},
	{name: "tree", line: "cli LINK tree /app", requests: 1},
	{name: "tree -o json", line: "tree --server LINK -o json /app", requests: 1},
	{name: "tree -o yaml", line: "tree --server LINK -o yaml /app", requests: 1},
	{name: "find", line: "cli LINK find /app state", requests: 1},
	{name: "find --data", line: "cli LINK find --data x /app", requests: 2, onPage: true},
	{name: "du", line: "cli LINK du /app", requests: 1, onPage: true},
	{name: "getAllChildrenNumber", line: "cli LINK getAllChildrenNumber /app"},
	{name: "getEphemerals", line: "cli LINK getEphemerals /app"},
	{name: "watch -r -i", line: "watch --server LINK -r -i /app", requests: 2, endless: true},
	{name: "export", line: "export LINK/app", requests: 3, onPage: true},
	{name: "diff", line: "diff LINK/app LINK/same", requests: 6, onPage: true},
	{name: "diff of other values", line: "diff LINK/app LINK/other", status: 1},
	{name: "diff with a file", line: "diff EXPORT LINK/app", requests: 3},
	{name: "import", line: "import EXPORT LINK/copy", after: withoutCopy, requests: 1, onPage: true},
	{name: "import again", line: "import EXPORT LINK/app", requests: 2},
	{name: "cp -r", line: "cli LINK cp -r /app /copy", after: withoutCopy, requests: 4, onPage: true},
	{name: "mv", line: "cli LINK mv /small /moved", after: []string{"cli SERVER mv /moved /small"}, requests: 4},
	{name: "multi", line: "cli LINK multi SETS"},
	{name: "cli with piped gets", line: "cli LINK <GETS"},
	{name: "setquota", line: "cli LINK setquota -n 1000000 /app", after: []string{"cli SERVER delquota /app"}},
	{
		name: "setAcl -R", line: "cli LINK setAcl -R /copy ip:127.0.0.0/8:cdrwa", before: withCopy, after: withoutCopy,
		requests: 2, zkCli: "setAcl -R /copy ip:127.0.0.0/8:cdrwa", onPage: true,
	},
	{name: "deleteall", line: "cli LINK deleteall /copy", before: withCopy},
	{name: "deleteall -b", line: "cli LINK deleteall -b 1000 /copy", before: withCopy, requests: 1, zkCli: "deleteall /copy", onPage: true},
	{name: "backup create", line: "backup create BACKUPS SERVER"}, // servers refuse a backup through a relay,
	{name: "backup verify", line: "backup verify BACKUPS", before: withBackup, after: withoutCopy},
	{name: "backup show", line: "backup show BACKUPS", before: withBackup, after: withoutCopy},
	{name: "backup restore of a deletion", line: undo, before: slices.Concat(withBackup, withoutCopy), after: withoutCopy, requests: 1},
	{
		name: "backup restore of ACLs", line: undo, after: withoutCopy, requests: 4,
		before: slices.Concat(withBackup, []string{"cli SERVER setAcl -R /copy ip:127.0.0.0/8:cdrwa"}),
	},
	{
		name: "backup restore of 3 changes", line: undo, after: withoutCopy,
		before: slices.Concat(withBackup, []string{"cli SERVER set /copy new", "cli SERVER create /copy/new", "cli SERVER setAcl /copy ip:127.0.0.0/8:cdrwa"}),
	},
	{
		name: "undo of 3 deletions", line: "undo --yes --zxid PZXID --auth " + superLogin + " --server LINK /copy", after: withoutCopy,
		before: slices.Concat(withCopy, []string{"cli SERVER create -p /copy/a/b/c", "cli SERVER deleteall /copy/a"}),
	},
	{name: "Cache", line: "RECIPE", requests: 2, kazoo: true, onPage: true},
	{name: "Barrier", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Counter", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "DoubleBarrier", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Election", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Group", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Lock", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "LockingQueue", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Queue", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "ManyLocks", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "BusyQueue", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Shards", line: "RECIPE", anyShape: true},
	{name: "Update", line: "RECIPE", anyShape: true},
	{name: "RWLock", line: "RECIPE", anyShape: true, kazoo: true},
	{name: "Room", line: "RECIPE", anyShape: true},
	{name: "Semaphore", line: "RECIPE", anyShape: true, kazoo: true},
}

// withoutJob names the commands that need no row.
var withoutJob = slices.Concat(
	// They work on one znode, or on none.
	strings.Fields(`addWatch addauth append close connect create delete delquota edit exit extensions get getAcl help listquota
		printwatches put quit read redo removewatches set sleep stat sync version whoami`),
	// They are recipes that have a row.
	strings.Fields("chat elect lock"),
	// This recipe keeps one znode.
	[]string{"Registration"},
	// They work on servers and their logs, and not through requests for znodes.
	strings.Fields(`balance bench cert completion config container elect-leader fault follow lead migrate node reconfig reload serve
		simulate status top trace word`),
)

func TestEveryCommandHasAJob(t *testing.T) {
	var names []string
	find := func(pattern, text string) {
		matches := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
		require.NotEmpty(t, matches, pattern)
		for _, match := range matches {
			names = append(names, match[1])
		}
	}
	for _, args := range [][]string{{"help", "all"}, {"cli", "help"}} {
		help, err := processes.Run(args...)
		require.NoError(t, err)
		find(`(?m)^  ([a-z][\w-]*) `, strings.ReplaceAll(help, "  zabkeeper ", ""))
	}
	files, err := filepath.Glob("../../client/recipes/*.go")
	require.NoError(t, err)
	var recipes bytes.Buffer
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		recipes.Write(text)
	}
	find(`(?m)^func (?:New|Join)(\w+)\(`, recipes.String())
	for _, name := range names {
		hasJob := slices.ContainsFunc(jobs, func(j job) bool { return strings.Fields(j.name)[0] == name })
		assert.True(t, hasJob || slices.Contains(withoutJob, name), "add %s to jobs, or to withoutJob if it works on one znode", name)
	}
}

// shapes return the paths of a tree with about this many znodes, relative to its root, parents first.
var shapes = map[string]func(znodes int) []string{
	"wide": func(znodes int) (paths []string) {
		for i := range znodes {
			paths = append(paths, fmt.Sprint("/n", i))
		}
		return paths
	},
	"deep": func(znodes int) (paths []string) {
		const levels = 100
		for i := range znodes {
			paths = append(paths, fmt.Sprint("/n", i/levels, strings.Repeat("/d", i%levels)))
		}
		return paths
	},
	"queues": func(znodes int) (paths []string) {
		for i := range znodes / 2 {
			paths = append(paths, fmt.Sprint("/q", i), fmt.Sprint("/q", i, "/entry-0000000003"))
		}
		return paths
	},
	"kafka": func(znodes int) (paths []string) {
		for t := 0; len(paths) < znodes; t++ {
			topic := fmt.Sprint("/t", t)
			paths = append(paths, topic, topic+"/partitions")
			for p := range 10 {
				partition := fmt.Sprint(topic, "/partitions/", p)
				paths = append(paths, partition, partition+"/state")
			}
		}
		return paths[:znodes]
	},
}
