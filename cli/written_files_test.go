package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestDiffKeepsValuesOutOfLogs(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create -p /a/key blue-horse\ncreate -p /b/key green-zebra\n", "cli")
	for _, other := range []string{"/b", s.file(`{"path":"/"}`), s.file(s.export("/b"))} {
		for _, format := range []string{"text", "json", "yaml"} {
			stdout, stderr := s.want(1, "", "diff", "-o", format, "/a", other)
			require.Contains(t, stdout, "/key")
			require.Contains(t, stderr, "--values")
			require.NotRegexp(t, "horse|zebra", stdout+stderr)
			stdout, _ = s.want(1, "", "diff", "--values", "-o", format, "/a", other)
			require.Contains(t, stdout, "blue-horse")
		}
	}
	stdout, stderr := s.want(0, s.export("/b"), "import", "--replace", "--dry-run", "/a")
	require.NotRegexp(t, "horse|zebra", stdout+stderr)
}

func TestDiffKeepsDigestsOutOfLogs(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	const hash = "fpT/y03U+EjItKZOSLGvjnJlyng="
	s.want(0, "create /open\ncreate /hashed x world:anyone:cdrwa,digest:bob:"+hash+":r\n", "cli")
	status, _, stderr := asLink(t, s.address, "", "create", "/plain", "x", "world:anyone:cdrwa,digest:bob:blue-horse:r")
	require.Zero(t, status, stderr)
	for other, want := range map[string]string{
		"/open":                    "ACLs [world:anyone:cdrwa digest:bob:***:r] and [world:anyone:cdrwa]",
		"/plain":                   "different password hashes",
		s.file(s.export("/plain")): "different password hashes",
	} {
		stdout, stderr := s.want(1, "", "diff", "/hashed", other)
		require.Contains(t, stdout, want)
		require.NotContains(t, stdout+stderr, hash)
		require.NotContains(t, stdout+stderr, "blue-horse")
	}
}

func TestEveryCommandRefusesAPasswordInAnACL(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "", "create", "/old")
	before := s.export("/")
	const acl = "world:anyone:cdrwa,digest:bob:blue-horse:r"
	file := s.file(`{"path":"/","acl":["world:anyone:cdrwa","digest:bob:blue-horse:r"]}`)
	for _, c := range []struct{ input, line string }{
		{"", "create /a x " + acl},
		{"", "put --acl " + acl + " /a x"},
		{"", "setAcl /old " + acl},
		{"create /a x " + acl, "cli"},
		{"create /b\ncreate /a x " + acl, "multi"},
		{"", "import " + file + " /a"},
		{"", "import --dry-run " + file + " /a"},
		{"", "diff /old " + file},
		{"", "lock --acl " + acl + " /a true"},
		{"", "elect --acl " + acl + " /a true"},
		{"", "chat --acl " + acl},
	} {
		status, stdout, stderr := run(c.input, append([]string{"--server", s.address}, strings.Fields(c.line)...)...)
		require.NotZero(t, status, c.line)
		require.Contains(t, stderr, "needs the hash", c.line)
		require.NotContains(t, stdout+stderr, "blue-horse", c.line)
	}
	require.Equal(t, before, s.export("/"))

	status, _, stderr := asLink(t, s.address, "", "create", "/a", "x", acl)
	require.Zero(t, status, stderr)
	require.Contains(t, stderr, "needs the hash")
	s.want(0, "", "cp", "/a", "/copied")
	_, stderr = s.want(0, s.export("/a"), "import", "/imported")
	require.Contains(t, stderr, "a password in place of its hash")
	s.want(0, "", "diff", "/imported", s.file(s.export("/copied")))
}

func TestDiffOfAFileWithItselfFindsMistakes(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	const top, a = `{"path":"/"}` + "\n", `{"path":"/a","text":"1"}` + "\n"
	for text, want := range map[string]string{
		top + a + `{"path":"/a","text":"2"}`:                          "line 3 of the input, /a: line 2 has the same path",
		top + a + `{"path":"/a","text":"1","counter":1}`:              "same path",
		top + a + `{"path":"/a","text":"1","acl":["world:anyone:r"]}`: "same path",
		top + `{"path":"/a"} {"path":"/a","text":""}`:                 "same path",
		enclosed(top + a + `{"path":"/a"}`):                           "same path",
		top + a + enclosed(top+`{"path":"/a"}`):                       "same path",
		top + `{"path":"/a","text":"1","text":"2"}`:                   `"text" twice`,
		top + `{"path":"/a","text":null,"Text":"2"}`:                  `"text" twice`,
		top + `{"path":"/a","text":8}`:                                "quotation marks",
		top + `{"path":"/a","acl":"world:anyone:r"}`:                  "a list of entries",
		top + `{"path":"/a","acl":["world:all:r"]}`:                   "invalid ACL entry",
		top + `{"path":"/a","acl":["ip:10.0.0/8:r"]}`:                 "invalid ACL entry",
		top + `{"path":"/a","acl":["digest:bob:pw:r"]}`:               "needs the hash",
		top + `{"path":"/a","origin":"/b"}`:                           "only the first line",
		top + `{"path":"/a/b/c"}` + a:                                 `{"path":"/a/b"}|parents come first`,
	} {
		file := s.file(text)
		status, _, stderr := run("", "diff", file, file)
		require.Equal(t, 2, status, text)
		require.Regexp(t, want, stderr)
		_, stderr = s.want(1, "", "import", "--replace", file, "/app")
		require.Regexp(t, "nothing was changed: .*("+want+")", stderr)
	}
	for _, text := range []string{
		top + a + `{"path":"/a","bytes":"MQ=="}` + top,
		enclosed(top+a) + enclosed(top+`{"path":"/a","text":"2"}`),
		a, // its parent may exist
	} {
		file := s.file(text)
		status, _, stderr := run("", "diff", file, file)
		require.Zero(t, status, stderr)
		s.want(0, "", "import", "--replace", file, "/app")
	}
}

func TestAnExportOfASubtreeNeedsAPath(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "", "create", "-p", "/shop/config", "x")
	export := s.export("/shop")
	require.True(t, strings.HasPrefix(export, `{"export":"begin","origin":"/shop"}`+"\n"), export)
	require.True(t, strings.HasPrefix(s.export("/"), `{"export":"begin"}`+"\n"))
	s.want(0, "", "deleteall", "/shop")
	file := s.file(export)
	s.refuses("an export of /shop", export)
	s.refuses("an export of /shop", enclosed(`{"path":"/a"}`)+export, "--dry-run")
	s.refuses("--auth LOGIN", "", "--auth", "digest:bob:pw", file)

	s.refuses("--server="+s.address, "", file)
	_, _, stderr := run("", "import", "--replace", file, s.address)
	advice := strings.Split(stderr, "run: zabkeeper ")[1:]
	require.Len(t, advice, 2)
	for i, path := range []string{"/shop/config", "/config"} {
		line, _, _ := strings.Cut(advice[i], ";")
		require.Contains(t, line, "--server="+s.address)
		succeed(t, strings.Fields(line)...)
		require.Equal(t, "x", s.data(path))
	}
	t.Setenv("ZABKEEPER_SERVERS", s.address+"/chroot")
	succeed(t, "import", file)
	require.Equal(t, "x", s.data("/chroot/config"))
}

func TestExportNamesWhatItDoesNotKeep(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create /app\ncreate -c /app/locks\ncreate /app/team\nsetquota -N 10 /app/team\ncreate /plain\n", "cli")
	_, err := s.zk.Create(t.Context(), "/app/team/flag", nil, client.CreateOptions{Mode: client.ModeTTL, TTL: time.Hour})
	require.NoError(t, err)
	_, stderr := s.want(0, "", "export", "/app")
	require.Regexp(t, `containers.*1 node \(/locks\)\n.*quota of 1 node \(/app/team\)`, stderr)
	_, stderr = s.want(0, "", "export", "/")
	require.Contains(t, stderr, "quota of 1 node (/app/team)")
	_, stderr = s.want(0, "", "export", "/plain")
	require.NotContains(t, stderr, "warning")
}

func TestAnImportKeepsTTLs(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create /app\ncreate --ttl 1h /app/flag\ncreate --ttl 2h /app/flag/inner\ncreate /app/plain\n", "cli")
	for from, want := range map[string]map[string]time.Duration{
		"/app":      {"": 0, "/flag": time.Hour, "/flag/inner": 2 * time.Hour, "/plain": 0},
		"/app/flag": {"": time.Hour, "/inner": 2 * time.Hour},
	} {
		export, stderr := s.want(0, "", "export", from)
		require.NotContains(t, stderr, "warning")
		s.want(0, export, "import", "/copy")
		for path, wantTTL := range want {
			_, ttl, err := s.zk.Kind(t.Context(), "/copy"+path)
			require.NoError(t, err)
			require.Equal(t, wantTTL, ttl, path)
		}
		s.want(0, "", "deleteall", "/copy")
	}
	s.refuses(`"ttl_ms" must be between`, `{"path":"/","ttl_ms":-1}`, "/copy")
}

func TestAPlanShowsTheStepsOfCounters(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	stdout, stderr := s.want(0, `{"path":"/","counter":12} {"path":"/q"} {"path":"/q/shard10000000500"}`, "import", "--dry-run", "/app")
	require.Contains(t, stdout, "counter /: 11 steps\ncounter /q: 500 steps\n")
	require.Contains(t, stderr, "in 511 steps, which take 1022 writes")

	const guessed = `{"path":"/"} {"path":"/a"} {"path":"/a/0000001000"} {"path":"/b"} {"path":"/b/0000001001"}`
	s.refuses("--counter-steps 2001; if not, use --counter-steps 0", guessed, "/app")
	s.refuses("--counter-steps 2001", guessed, "--dry-run", "/app")
	s.want(0, guessed, "import", "--counter-steps", "0", "/names")
	s.want(0, strings.Replace(guessed, `"/b"`, `"/b","counter":0`, 1), "import", "/stated")
	s.want(0, guessed, "import", "--counter-steps", "2001", "/queues")
	created, _ := s.want(0, "", "create", "-s", "/queues/b/")
	require.Contains(t, created, "/queues/b/0000001002")
	s.want(0, guessed, "import", "/queues") // no step is left

	_, stderr = s.want(0, `{"path":"/"} {"path":"/20270108120000"} {"path":"/at-1790000000"}`, "import", "/times")
	require.Equal(t, "3 created, 0 changed, 0 different and kept\n", stderr)
}

func TestAPlanIsComparedWithTheQuota(t *testing.T) {
	s := newSite(t, embedded.Start(t))
	s.want(0, "create /team\nsetquota -N 14 /team\ncreate /small\nsetquota -B 1150000 /small\n", "cli")
	large := `{"path":"/"}` + tooMuchForOneTransaction()
	for _, flags := range [][]string{{"--dry-run"}, {"--replace"}, nil} {
		s.refuses("room for 15 nodes in /team, and its limit is 14", large+`{"path":"/more"}`, append(flags, "/team/app")...)
		s.refuses("room for 1200000 bytes in /small", large, append(flags, "/small")...)
	}
	s.refuses("room for 15 nodes", strings.Replace(large, `"/"`, `"/","counter":50`, 1), "/team/app")
	_, stderr := s.want(0, large, "import", "--dry-run", "/team/app")
	require.Contains(t, stderr, "fit into the quota of /team, which would have 14 of 14 nodes")
	s.want(0, large, "import", "/team/app")

	// One transaction deletes first.
	file := s.file(`{"path":"/"} {"path":"/new"}`)
	_, stderr = s.want(0, "", "import", "--prune", "--dry-run", file, "/team/app")
	require.Contains(t, stderr, "3 of 14 nodes")
	s.want(0, "", "import", "--prune", file, "/team/app")

	full := `{"path":"/","counter":50}`
	for i := range 11 {
		full += fmt.Sprintf(`{"path":"/%d"}`, i)
	}
	s.refuses("room for 15 nodes", full, "/team/app")
}
