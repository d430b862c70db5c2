package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// TestWords runs the shell's commands as commands of zabkeeper itself.
func TestWords(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	file := filepath.Join(t.TempDir(), "value")
	require.NoError(t, os.WriteFile(file, []byte("from a file"), 0o600))
	for _, tt := range []struct {
		line, stdin    string
		status         int
		stdout, stderr string
	}{
		{"create -p /app/db/main x", "", 0, "Created /app/db/main\n", ""},
		{"create /app/web -", "typed\n", 0, "Created /app/web\n", ""},
		{"get /app/web", "", 0, "typed\n\n", ""},
		{"get -o json /app/web", "", 0, `{"data":"typed\n","path":"/app/web"}` + "\n", ""},
		{"set /app/web -5", "", 0, "", ""},
		{"set /app/web --file " + file, "", 0, "", ""},
		{"set /app/web", "", 2, "", "set /app/web: too few arguments: give DATA, or --file FILE\n"},
		{"get /app/web", "", 0, "from a file\n", ""},
		{"get app/web/", "", 0, "from a file\n", ""}, // as tab completion writes it
		{"find web", "", 1, "", "find web: node does not exist; did you mean find / web?\n"},
		{"get /app/wbe", "", 1, "", "get /app/wbe: node does not exist; did you mean /app/web?\n"},
		{"create /none/x", "", 1, "", "create /none/x: parent /none does not exist; add -p to create it too\n"},
		{"ls /app", "", 0, "db\nweb\n", ""},
		{"ls -R /app", "", 0, "/app\n/app/db\n/app/db/main\n/app/web\n", ""},
		{"tree /app", "", 0, "/app\n├── db\n│   └── main\n└── web\n", ""},
		{"tree -L 1 /app", "", 0, "/app\n├── db\n└── web\n", ""},
		{"find /app w*", "", 0, "/app/web\n", ""},
		{"find /app --data file", "", 0, "/app/web\n", ""},
		{"find /app [w", "", 2, "", "find /app: pattern \"[w\": a ] is missing\n"},
		{"du /app", "", 0, "       BYTES      NODES\n" +
			"          11          1  /app/web\n" +
			"           1          2  /app/db\n" +
			"          12          4  /app\n", ""},
		{"cp /app /copy", "", 0, "Copied 1 node\n", ""},
		{"cp -r /app /copy", "", 1, "", "cp /app: /copy: node already exists\n" +
			"cp overwrites nothing; to update an existing copy, see 'zabkeeper help cp'\n"},
		{"cp -r /app /copy/app", "", 0, "Copied 4 nodes\n", ""},
		{"cp -r /app /app/app", "", 1, "", "cp /app: /app/app is inside /app\n"},
		{"mv /copy/app /moved", "", 0, "Moved 4 nodes\n", ""},
		{"mv /copy /none/x", "", 1, "", "mv /copy: parent /none does not exist\n"},
		{"get /moved/web", "", 0, "from a file\n", ""},
		{"ls /copy", "", 0, "", ""},
		{"delete /moved", "", 1, "", "delete /moved: node has children; deleteall removes them too\n"},
		{"deleteall /moved", "", 0, "Deleted 4 nodes in one transaction\n", ""},
		{"delete /", "", 1, "", "delete /: the root cannot be deleted\n"},
		{"cli setquota -n 9 /app", "", 0, "", ""},
		{"cli listquota /app", "", 0, "quota: count=9,bytes=-1=;countHardLimit=-1;byteHardLimit=-1\n" +
			"used:  count=4,bytes=12\n", ""},
		{"cli setquota -b 50 -B 60 /app", "", 0, "", ""},
		{"cli delquota -n /app", "", 0, "", ""},
		{"cli listquota /app", "", 0, "quota: count=-1,bytes=50=;countHardLimit=-1;byteHardLimit=60\n" +
			"used:  count=4,bytes=12\n", ""},
		{"cli delquota /app", "", 0, "", ""},
		{"cli delquota -b /app", "", 1, "", "delquota /app: the node has no quota\n"},
		{"cli listquota /app", "", 1, "", "listquota /app: the node has no quota\n"},
		{"create /binary --file -", "a\x00\n\xff", 0, "Created /binary\n", ""},
		{"read /binary", "", 0, "a\x00\n\xff", ""},
		{"create /text world:anyone:r --file " + file, "", 0, "Created /text\n", ""},
		{"read /text", "", 0, "from a file", ""},
		{"ls --values /", "", 0, "/app\n/binary (4 bytes of binary data)\n/copy\n/text from a file\n/zookeeper\n", ""},
		{"ls --values -R -o json /text", "", 0, `[{"path":"/text","data":"from a file"}]` + "\n", ""},
		{"ls --values -l /", "", 2, "", "ls /: --values can only be combined with -R\n"},
		{"set x /app/web", "", 1, "", "set x: node does not exist; did you mean set /app/web x?\n"},
		{"create zk1:2181 /x", "", 0, "Created /zk1:2181\n", ""}, // as in 0.2.0
		{"create /open x digest:bob:ikIaKsbtGweaHnb/jKn7OHqbunM=:r", "", 0, "Created /open\n", ""},
		{"word ruok", "", 0, "imok\n", ""},
		{"elect --list /none", "", 0, "", "/none has no participants\n"},
		{"cli", "ls /app\nredo 0\nredo 1\nredo 9", 1, "[db, web]\n[db, web]\n",
			"redo: it cannot run another redo\nredo: \"9\" is not in the history\n"},
		{"__completeNoDesc serve --log-level=d", "", 0, "trace\ndebug\ninfo\nwarn\nerror\n:4\n",
			"Completion ended with directive: ShellCompDirectiveNoFileComp\n"},
		{"set /app/web @" + file, "", 0, "", "this stores the text @" + file + "; to store the file, write --file " + file + "\n"},
	} {
		status, stdout, stderr := run(tt.stdin, strings.Fields(tt.line)...)
		if status != tt.status || stdout != tt.stdout || stderr != tt.stderr {
			t.Errorf("%s: got %d\n%s%s\nwant %d\n%s%s", tt.line, status, stdout, stderr, tt.status, tt.stdout, tt.stderr)
		}
	}
}

func TestEmptyHashIsExplained(t *testing.T) {
	server := embedded.Start(t)
	status, stdout, stderr := run("", "word", "hash", server)
	require.Zero(t, status, stderr)
	require.Equal(t, "\n", stdout)
	require.Contains(t, stderr, "no digests yet on "+server)
	require.Contains(t, stderr, "zabkeeper diff")

	run(strings.Repeat("create -s /n\n", 128), "cli", server)
	status, stdout, stderr = run("", "word", "hash", server)
	require.Zero(t, status, stderr)
	require.Contains(t, stdout, "80: ")
	require.Empty(t, stderr)
}

// TestQuotedLines: a whole line in quotation marks is a command, too.
func TestQuotedLines(t *testing.T) {
	addr := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", "'"+addr+"' ;\r")
	for _, args := range [][]string{{"cli", "create /x 'a b'"}, {"cli", addr, "get /x"}} {
		if status, stdout, stderr := run("", args...); status != 0 {
			t.Errorf("%q: %d, %s%s", args, status, stdout, stderr)
		}
	}
}

// TestUnreadableNodesAreNamed: ls -R reports the nodes that it may not read, and lists the others.
func TestUnreadableNodesAreNamed(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("create /a\ncreate /a/private x digest:a:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdrwa\ncreate /b\n", "cli")
	status, stdout, stderr := run("", "ls", "-R", "/a")
	const want = "/a/private: permission denied\nls /a: incomplete: no permission to read 1 node (/a/private), and what is below\n"
	if status != 1 || stdout != "/a\n/a/private\n" || stderr != want {
		t.Errorf("got %d, %q, %q", status, stdout, stderr)
	}
}

func TestStrictGoesOnAfterAPartialListingButNotAfterAPartialCopy(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("create /a\ncreate /a/private x digest:a:ikIaKsbtGweaHnb/jKn7OHqbunM=:cdrwa\ncreate /last reached\n", "cli")
	for line, goesOn := range map[string]bool{
		"ls -R /a":    true,
		"tree /a":     true,
		"du /a":       true,
		"find /a":     true,
		"cp -r /a /b": false,
	} {
		status, stdout, stderr := run(line+"\nget /last\n", "cli", "--strict")
		if status != 1 || strings.Contains(stdout, "reached") != goesOn || !strings.Contains(stderr, "incomplete") {
			t.Errorf("%s: got %d, %q, %q", line, status, stdout, stderr)
		}
	}
}

// TestEdit: the editor's final newline is not stored, and data that another client writes in the
// meantime stays.
func TestEdit(t *testing.T) {
	addr := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", addr)
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("VISUAL", "")
	run("", "create", "/x", "one")
	editor := filepath.Join(t.TempDir(), "editor")
	edit := func(script string) (int, string, string) {
		require.NoError(t, os.WriteFile(editor, []byte("#!/bin/sh\n"+script), 0o700))
		t.Setenv("EDITOR", editor)
		return run("", "edit", "/x")
	}
	if status, stdout, stderr := edit(`echo two >"$1"`); status != 0 || stdout != "Version 1 is stored\n" {
		t.Errorf("got %d, %s%s", status, stdout, stderr)
	}
	if status, stdout, _ := edit(`echo two >"$1"`); status != 0 || stdout != "Nothing was changed\n" {
		t.Errorf("unchanged: got %d, %s", status, stdout)
	}
	// The editor waits until the test has changed the node.
	fifo := filepath.Join(t.TempDir(), "done")
	changed := make(chan struct{})
	go func() {
		defer close(changed)
		for _, err := os.Stat(fifo); err != nil; _, err = os.Stat(fifo) {
			continue
		}
		run("", "set", "/x", "theirs")
		_ = os.Remove(fifo)
	}()
	status, _, stderr := edit(`echo mine >"$1"; touch ` + fifo + `; while [ -e ` + fifo + ` ]; do :; done`)
	<-changed
	if status != 1 || !strings.Contains(stderr, "-theirs\n+mine") || !strings.Contains(stderr, "set --file ") {
		t.Errorf("a conflict: got %d, %s", status, stderr)
	}
	if _, stdout, _ := run("", "get", "/x"); stdout != "theirs\n" {
		t.Errorf("got %s", stdout)
	}
}

// TestAScriptEndsWithoutServers: the script ends, instead of waiting for a timeout at each line.
func TestAScriptEndsWithoutServers(t *testing.T) {
	withShortTimeout(t, func(timeout string) (bool, string) {
		s, addr := newServer(t)
		in, out, err := os.Pipe()
		require.NoError(t, err)
		defer in.Close()
		go func() {
			defer out.Close()
			_, _ = out.WriteString("create /a\n")
			for _, found := s.Data("/a"); !found && t.Context().Err() == nil; _, found = s.Data("/a") {
				time.Sleep(time.Millisecond)
			}
			s.Refuse(true)
			s.Drop()
			_, _ = out.WriteString("sleep 0.2\ncreate /b\ncreate /c\ncreate /d\n")
		}()
		var stdout, stderr strings.Builder
		status := Execute([]string{"cli", "--timeout", timeout, addr}, in, &stdout, &stderr)
		errs := stderr.String()
		return status == console.StatusNoServers && strings.Count(errs, "nothing was sent") == 1 &&
			strings.Contains(errs, "the rest of the script was not run"), fmt.Sprint(status, " ", &stdout, errs)
	})
}

// TestErrorMessagesKeepWhatTheUserTyped: what a user typed may look like the name of a package.
func TestErrorMessagesKeepWhatTheUserTyped(t *testing.T) {
	if _, _, stderr := run("", "wal: x"); stderr != "zabkeeper: unknown command \"wal: x\"\nTry 'zabkeeper --help'.\n" {
		t.Errorf("got %q", stderr)
	}
}
