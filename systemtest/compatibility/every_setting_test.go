package compatibility

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	zabclient "github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var everySetting = flag.String("settings", "", "compare all spellings of the values of settings whose names match this expression;\n"+
	"'.' compares all")

// TestEverySetting starts ZooKeeper and this server with the same zoo.cfg, for one value of most settings of ZooKeeper and
// for surprising ones, and compares what a client and the word conf see. With -settings it compares several spellings of
// the values of every setting, which takes some minutes.
func TestEverySetting(t *testing.T) {
	z := newSettingsServer(t)
	c := &settingsComparison{t: t, zooKeeper: z}
	c.baseline = [2]string{c.observe(0, nil), c.observe(1, nil)}
	if c.baseline[0] != c.baseline[1] {
		t.Errorf("without any setting:\nZooKeeper: %s\nzabkeeper: %s", c.baseline[0], c.baseline[1])
	}
	c.compareAll()
	t.Logf("compared %d values of %d settings in %d files", c.values, len(c.names), c.compared)
	t.Logf("differ as intended: %s", strings.Join(c.intended, ", "))
}

// missingLines returns the lines of a text that another one lacks.
func missingLines(text, other string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if !strings.Contains(other, line) {
			b.WriteString(line)
		}
	}
	return b.String()
}

// firstLines is the beginning of every zoo.cfg.
const firstLines = "dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n" +
	"DigestAuthenticationProvider.superDigest=" + superDigest + "\n4lw.commands.whitelist=*\n"

// assignment is a setting with a value, as an operator writes it.
type assignment struct {
	*config.ZooKeeperSetting
	value string // it can contain more lines
}

func (w assignment) String() string { return w.name() + "=" + strings.ReplaceAll(w.value, "\n", "; ") }

// name returns a full name for settings like authProvider.1.
func (w assignment) name() string {
	if strings.HasSuffix(w.Name, ".") {
		return w.Name + "1"
	}
	return w.Name
}

// settingsComparison compares servers that have the same settings.
type settingsComparison struct {
	t         *testing.T
	zooKeeper *settingsServer
	baseline  [2]string       // what clients see of ZooKeeper and of this server without any of the settings
	compared  int             // how many files were compared
	values    int             // how many values were compared
	names     map[string]bool // the settings that were compared
	intended  []string        // the settings with an intended difference
}

// compareAll compares the values that the flag chooses. Most settings change nothing that a client sees. So one file has a value
// of each of them, and only if the servers do not behave as without them, the file is split.
func (c *settingsComparison) compareAll() {
	chosen := regexp.MustCompile(*everySetting)
	c.names = map[string]bool{}
	var together [][]assignment // each with different settings
	for _, setting := range config.ZooKeeperSettings() {
		for i, value := range valuesOf(&setting) {
			w := assignment{&setting, value}
			visible := setting.Refuses(value) || !setting.ReadsAlike(value) || slices.Contains(visibleSettings, setting.Name) ||
				strings.Contains(value, "\n")
			switch {
			case *everySetting == "" && (i > 0 || visible || setting.Differs) &&
				!slices.Contains(misleadingValues, w.String()), !chosen.MatchString(setting.Name):
				continue
			case visible:
				c.compare([]assignment{w})
			default:
				for len(together) <= i {
					together = append(together, nil)
				}
				together[i] = append(together[i], w)
			}
			c.values++
			c.names[setting.Name] = true
		}
	}
	for _, file := range together {
		if len(file) > 0 {
			c.compare(file)
		}
	}
}

// compare starts both servers with some settings.
func (c *settingsComparison) compare(settings []assignment) {
	c.t.Helper()
	c.compared++
	began, own := time.Now(), make(chan string)
	go func() { own <- c.observe(1, settings) }()
	seen := [2]string{c.observe(0, settings), <-own}
	if *everySetting != "" {
		c.t.Logf("%v: %v", time.Since(began).Round(time.Millisecond), settings)
	}
	switch {
	case len(settings) > 1 && seen != c.baseline:
		half := len(settings) / 2
		c.compare(settings[:half])
		c.compare(settings[half:])
	case len(settings) != 1 || seen[0] == seen[1]:
	case settings[0].Differs, !settings[0].ReadsAlike(settings[0].value),
		seen[0] == "refused" && (settings[0].NeedsNot || !settings[0].Refuses(settings[0].value)):
		c.intended = append(c.intended, settings[0].String())
	default:
		c.t.Errorf("%s\nZooKeeper: %s\nzabkeeper: %s", settings[0], missingLines(seen[0], seen[1]), missingLines(seen[1], seen[0]))
	}
}

// observe returns what a client sees of ZooKeeper, or of this server if which is 1.
func (c *settingsComparison) observe(which int, settings []assignment) string {
	c.t.Helper()
	port, dir := processes.FreePorts(c.t, 1)[0], memoryDir(c.t)
	defer os.RemoveAll(dir)
	text := fmt.Sprintf(firstLines, filepath.Join(dir, "data"), port)
	var options []string
	for _, s := range settings {
		line := s.name() + "=" + strings.ReplaceAll(s.value, "DIR", dir)
		if s.Option {
			options = append(options, "-D"+line)
		} else {
			text += line + "\n"
		}
	}
	file, address := filepath.Join(dir, "zoo.cfg"), fmt.Sprintf("127.0.0.1:%d", port)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		c.t.Error(err)
		return ""
	}
	if which == 1 {
		return observeOwn(c.t, file, options, address)
	}
	return c.zooKeeper.observe(c.t, file, options, address)
}

// settingsServer is a JVM that runs one ZooKeeper after the other, which is faster than a JVM for each.
type settingsServer struct {
	classes, jars string
	starts        int // since the JVM began
	end           func()
	in            io.Writer
	out           *bufio.Reader
}

// startsMax is how many ZooKeepers one JVM runs. Each leaves some memory behind.
const startsMax = 40

// newSettingsServer begins a JVM that ends with the test.
func newSettingsServer(t *testing.T) *settingsServer {
	t.Helper()
	processes.NeedProgram(t, "javac")
	jars := processes.ZooKeeperFromMaven(t, processes.NewestZooKeeper)
	z := &settingsServer{classes: processes.Compile(t, ".", "SettingsServer.java"), jars: jars}
	z.begin(t)
	t.Cleanup(func() { z.end() })
	return z
}

func (z *settingsServer) begin(t *testing.T) {
	t.Helper()
	c := exec.Command("java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", z.classes, "SettingsServer", z.jars)
	in, out := processes.Pipes(t, c)
	z.starts, z.in, z.out = 0, in, bufio.NewReader(out)
	z.end = func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	}
}

func (z *settingsServer) observe(t *testing.T, file string, options []string, address string) string {
	t.Helper()
	if refused := z.start(t, append([]string{file}, options...)...); refused != "" {
		return "refused"
	}
	defer z.stop()
	return observe(t, address)
}

// start starts a ZooKeeper for each file, with these options. If one does not start, it returns the reason, and none runs.
func (z *settingsServer) start(t *testing.T, filesAndOptions ...string) (refused string) {
	t.Helper()
	if z.starts++; z.starts > startsMax {
		z.end()
		z.begin(t)
	}
	_, _ = io.WriteString(z.in, strings.Join(filesAndOptions, "\t")+"\n")
	answer, err := z.out.ReadString('\n')
	if err != nil {
		z.end()
		z.begin(t)
		return "ZooKeeper ended the JVM"
	}
	refused, _ = strings.CutPrefix(strings.TrimSpace(answer), "refused ")
	return strings.TrimPrefix(refused, "serving")
}

func (z *settingsServer) stop() { _, _ = io.WriteString(z.in, "\n") } // the next answer shows whether it worked

func observeOwn(t *testing.T, file string, options []string, address string) string {
	t.Helper()
	p := startOwn(t, file, options, address)
	defer p.Kill()
	if p.Ended() {
		return "refused"
	}
	return observe(t, address)
}

// startOwn starts this server and waits until it serves or has ended.
func startOwn(t *testing.T, file string, options []string, address string) *process.Process {
	t.Helper()
	c := exec.Command(processes.Binary, "serve", "--log-level", "error", "--zoocfg", file)
	c.Env = append(os.Environ(), "SERVER_JVMFLAGS="+strings.Join(options, " "))
	p, err := process.Start(c, file+".log")
	require.NoError(t, err)
	for processes.Status(address, "Mode") == "" && !p.Ended() {
		time.Sleep(5 * time.Millisecond)
	}
	return p
}

// noAnswer is the observation of a server that accepts connections and does not answer.
const noAnswer = "no answer"

// observe returns what clients see of a server's settings.
func observe(t *testing.T, address string) string {
	t.Helper()
	var b strings.Builder
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	ask := func(word string) string {
		answer, err := zabclient.FourLetterWord(ctx, address, word)
		if err != nil {
			return noAnswer
		}
		return answer
	}
	conf := ask("conf")
	if conf == noAnswer {
		return noAnswer
	}
	for line := range strings.Lines(conf) {
		if !strings.HasPrefix(line, "data") && !strings.HasPrefix(line, "clientPort=") {
			b.WriteString(line)
		}
	}
	for _, word := range []string{"ruok", "isro"} {
		fmt.Fprintf(&b, "%s: %s\n", word, strings.TrimSpace(ask(word)))
	}
	dial := func(timeout time.Duration) *zabclient.Client {
		c, err := zabclient.Dial(ctx, zabclient.Options{Servers: []string{address}, SessionTimeout: timeout, FrameBytesMax: 16 << 20})
		if err != nil {
			fmt.Fprintf(&b, "no session: %v\n", errors.Is(err, context.DeadlineExceeded))
		}
		return c
	}
	note := func(what string, err error) {
		if e := errors.Unwrap(err); e != nil {
			err = e
		}
		fmt.Fprintf(&b, "%s: %v\n", what, err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel() // sessions need not be closed, because the server ends
	short, long, other := dial(time.Millisecond), dial(time.Hour), dial(time.Hour)
	for _, c := range []*zabclient.Client{short, long, other} {
		if c == nil {
			return b.String()
		}
		defer c.Close(ended)
	}
	fmt.Fprintf(&b, "sessions: %v to %v\n", short.SessionTimeout(), long.SessionTimeout())
	note("login", other.AddAuth(ctx, "digest", []byte("bob:pw")))
	_, err := long.Create(ctx, "/secret", []byte("x"), zabclient.CreateOptions{ACL: []zabclient.ACL{
		{Perms: wire.PermAll, ID: zabclient.ID{Scheme: "ip", ID: "192.0.2.1"}}}})
	note("create", err)
	if err != nil {
		return b.String()
	}
	_, _, err = long.Get(ctx, "/secret")
	note("read without permission", err)
	_, err = long.Create(ctx, "/ttl", nil, zabclient.CreateOptions{TTL: time.Minute})
	note("ttl", err)
	_, err = long.Create(ctx, "/large", make([]byte, 1<<20), zabclient.CreateOptions{})
	note("one MiB", err)
	err = other.AddAuth(ctx, "digest", []byte(SuperPassword))
	note("login as super user", err)
	if err == nil { // otherwise the connection ends
		_, _, err = other.Get(ctx, "/secret")
		note("read as super user", err)
	}
	fmt.Fprintf(&b, "connections: %d\n", countConnections(address))
	return b.String()
}

// countConnections returns how many more connections a server accepts, up to a limit.
func countConnections(address string) (accepted int) {
	for ; accepted < 17; accepted++ {
		c, err := Dial(address)
		if err != nil {
			break
		}
		defer c.Close()
		if _, err := c.Connect(newSession()); err != nil {
			break
		}
	}
	return accepted
}
