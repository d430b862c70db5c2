package webpage

import (
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The manual's pictures are made with this flag.
var pictures = flag.String("pictures", "", "write screenshots to this directory")

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

// visit is a page in a browser, and the cluster that it shows.
type visit struct {
	*testing.T
	browser   *Browser
	cluster   *processes.Cluster
	address   string   // of the page
	addresses []string // of all servers' pages
}

func newVisit(t *testing.T, write bool, change ...func([]processes.Spec)) *visit {
	t.Helper()
	chromium := processes.NeedProgram(t, "chromium")
	specs := processes.Loopback(t, 3)
	page := &visit{T: t}
	for i, port := range processes.FreePorts(t, len(specs)) {
		address := fmt.Sprintf("127.0.0.1:%d", port)
		page.addresses = append(page.addresses, "http://"+address+"/")
		specs[i].Settings = superUser + fmt.Sprintf("[admin]\naddress = %q\nwrite = %v\n", address, write)
	}
	page.address = page.addresses[0]
	for _, f := range change {
		f(specs)
	}
	page.cluster = processes.Prepare(t, specs, "")
	page.cluster.StartAll()
	var err error
	page.browser, err = StartBrowser(chromium, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(page.browser.Close)
	t.Cleanup(page.logIfFailed)
	return page
}

// logIfFailed logs the beginning of the page, which has its error messages.
func (v *visit) logIfFailed() {
	if !v.Failed() {
		return
	}
	shown, err := v.browser.Run(`location.hash + '\n' + document.body?.innerText`)
	if err != nil {
		shown = err
	}
	v.Logf("the page shows:\n%.1000v", shown)
}

func (v *visit) do(method string, parameters map[string]any) map[string]any {
	v.Helper()
	r, err := v.browser.Do(method, parameters)
	require.NoError(v, err)
	return r
}

func (v *visit) run(code string) any {
	v.Helper()
	value, err := v.browser.Run(code)
	require.NoError(v, err)
	return value
}

func (v *visit) open(fragment string) {
	v.Helper()
	v.do("Page.navigate", map[string]any{"url": v.address + fragment})
}

// awaitText waits until the page shows a text. A leading number must be whole, or "3 children" would match the zxid of the children.
func (v *visit) awaitText(text string) {
	v.Helper()
	pattern := regexp.QuoteMeta(text)
	if unicode.IsDigit(rune(text[0])) {
		pattern = `\b` + pattern
	}
	wanted := regexp.MustCompile(pattern)
	processes.Eventually(v, "the page shows "+text, func() bool { return wanted.MatchString(v.text()) })
}

// text returns the text that the page shows.
func (v *visit) text() string {
	v.Helper()
	shown, _ := v.run(`document.body?.innerText`).(string)
	return shown
}

// act waits until the expression target finds an element, and runs the statements with it as e. All actions go through it, because the
// page draws its elements only when its server has answered.
func (v *visit) act(target, statements string) {
	v.Helper()
	script := fmt.Sprintf(`(e => {
		if (!e) return false
		%s
		return true
	})(%s)`, statements, target)
	processes.Eventually(v, "the page has "+target, func() bool { return v.run(script) == true })
}

// element returns the target of act for a selector.
func element(selector string) string { return fmt.Sprintf("document.querySelector(%q)", selector) }

// click presses the button or link with this text.
func (v *visit) click(text string) {
	v.Helper()
	const target = `[...document.querySelectorAll('button, a')].find(e => e.checkVisibility() && !e.disabled && e.innerText.startsWith(%q))`
	v.act(fmt.Sprintf(target, text), "e.click()")
}

func (v *visit) fill(selector, text string) {
	v.Helper()
	v.act(element(selector), fmt.Sprintf(`
		e.value = %q
		e.dispatchEvent(new Event('input'))`, text))
}

func (v *visit) setSize(width, height int) {
	v.Helper()
	v.do("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false})
}

// screenshot writes a screenshot, if -pictures is set.
func (v *visit) screenshot(name string, width, height int, scheme string) {
	v.Helper()
	if *pictures == "" {
		return
	}
	defer v.do("Emulation.clearDeviceMetricsOverride", nil)
	v.setSize(width, height)
	v.do("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme",
		"value": scheme}}})
	png, _ := v.do("Page.captureScreenshot", nil)["data"].(string)
	b, err := base64.StdEncoding.DecodeString(png)
	if err == nil {
		err = os.WriteFile(filepath.Join(*pictures, name+".png"), b, 0o644)
	}
	require.NoError(v, err)
}

func (v *visit) connect() *client.Client {
	v.Helper()
	return processes.Connect(v, client.Options{Servers: v.cluster.Addresses()[:1]})
}

func (v *visit) create(c *client.Client, path, data string, o client.CreateOptions) {
	v.Helper()
	_, err := c.Create(v.Context(), path, []byte(data), o)
	require.NoError(v, err)
}

func TestPage(t *testing.T) {
	page := newVisit(t, true)
	session := page.connect()
	page.create(session, "/services", "", client.CreateOptions{})
	billing := `{"image":"billing:4.2","replicas":3,"limits":{"cpu":2,"memory":"512Mi"},"<b>":"text & <i>more</i>",` +
		`"2":72057594037927937,"1":[1.10,{},"a\",:["]}`
	page.create(session, "/services/billing", billing, client.CreateOptions{})
	for i := range 230 {
		page.create(session, fmt.Sprintf("/services/worker-%03d", i), fmt.Sprint(i), client.CreateOptions{})
	}
	page.create(session, "/services/leader", "\x00\x01binary\xff", client.CreateOptions{Mode: client.ModeEphemeral})
	page.create(session, "/services/leader:1798166168156000000", "", client.CreateOptions{Mode: client.ModeEphemeral})
	ann := page.connect()
	require.NoError(t, ann.AddAuth(t.Context(), "digest", []byte("ann:pass:word")))
	page.create(ann, "/secret", "for Ann", client.CreateOptions{ACL: client.CreatorACL()})

	page.open("")
	page.awaitText("leads")
	page.awaitText("The cluster tolerates the failure of one server.")
	page.awaitVerdict("ok", "The cluster is healthy.")
	checkFigures(page, session)
	for _, scheme := range []string{"light", "dark"} {
		page.screenshot("cluster-"+scheme, 1280, 630, scheme)
		page.screenshot("cluster-phone-"+scheme, 390, 844, scheme)
	}

	page.open("#/tree/services/billing")
	page.awaitText(`"memory": "512Mi"`)
	page.awaitText(`text & <i>more</i>`)
	page.awaitText("\"2\": 72057594037927937,\n  \"1\": [\n    1.10,\n    {},\n    \"a\\\",:[\"\n  ]\n}")
	if key := page.run(`document.querySelector('.json .key').innerText`); !strings.HasPrefix(fmt.Sprint(key), `"`) {
		t.Errorf("the first coloured key is %v", key)
	}
	page.awaitText("worker-196")
	page.screenshot("node", 1280, 860, "light")
	page.screenshot("node-phone", 390, 844, "dark")
	page.open("#/tree/services")
	page.awaitText("233 children")
	page.awaitText("worker-196")
	page.click("Show more")
	page.awaitText("worker-229")
	page.fill(`[aria-label="Names that begin with"]`, "worker-22")
	processes.Eventually(t, "ten names begin with worker-22",
		func() bool { return page.run(`document.querySelectorAll('.children .mono').length`) == 10.0 })
	page.open("#/tree/services/leader")
	page.awaitText("00 01 62 69 6e")
	page.click("of session")
	page.awaitText("127.0.0.1:")
	page.awaitText("/services/leader:1798166168156000000")
	page.screenshot("sessions", 1280, 480, "light")

	page.open("#/tree/secret")
	page.awaitText("Permission denied. Log in as a user who may read /secret.")
	page.logIn("ann", "pass:word")
	page.awaitText("for Ann")
	page.awaitText("Log out ann")

	exactData(page, session)
	keyboardOnly(page, session)
	edit(page, session)
	exportAndImport(page, session)
	deleteSubtree(page, session)
	editACL(page, session)
	liveTree(page, session)
	searchNames(page, session)
	brokenJSON(page, session)
	typedTextStays(page, session)
	topAndOwners(page, session)
	lockHolder(page, session)
	loseServers(page)
}

// exportAndImport exports a subtree, changes the file, and imports it elsewhere, where another client changes a node
// while the page shows the differences.
func exportAndImport(page *visit, session *client.Client) {
	page.Helper()
	for _, cluster := range []string{"/staging", "/production"} {
		page.create(session, cluster, "", client.CreateOptions{})
		page.create(session, cluster+"/billing", "image: billing:4.2\nreplicas: 3\nmemory: 512Mi", client.CreateOptions{})
	}
	page.create(session, "/staging/search", "image: search:1.0\nreplicas: 2",
		client.CreateOptions{ACL: []client.ACL{{Perms: client.PermRead, ID: client.ID{Scheme: "world", ID: "anyone"}}}})
	downloads := page.TempDir()
	page.do("Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": downloads})
	page.open("#/tree/staging")
	page.awaitText("search")
	page.click("Export")
	var exported []byte
	processes.Eventually(page, "the file is complete", func() bool {
		exported, _ = os.ReadFile(filepath.Join(downloads, "staging.json"))
		return strings.HasSuffix(string(exported), subtree.LastLine+"\n")
	})

	page.open("#/tree/production")
	page.awaitText("1 child")
	choose := func() { page.chooseFile(strings.Replace(string(exported), "billing:4.2", "billing:4.3", 1)) }
	choose()
	page.awaitText("+ image: billing:4.3")
	page.awaitText("− image: billing:4.2")
	page.awaitText("+ image: search:1.0")
	page.awaitText("new, world:anyone:r")
	page.screenshot("import", 1280, 640, "light")
	page.screenshot("import-phone", 390, 844, "dark")
	if _, found, err := session.Exists(page.Context(), "/production/search"); found || err != nil {
		page.Errorf("the page has changed the tree without a confirmation: %v", err)
	}
	_, err := session.Set(page.Context(), "/production/billing", []byte("theirs"), client.AnyVersion)
	require.NoError(page, err)
	page.click("Apply 2 changes")
	page.awaitText("the tree has changed since you read the differences")
	page.click("Cancel")
	page.awaitText("1 child")
	choose()
	page.awaitText("− theirs")
	page.click("Apply 2 changes")
	page.awaitText("2 children")
	data, _, err := session.Get(page.Context(), "/production/billing")
	if err != nil || !strings.HasPrefix(string(data), "image: billing:4.3\n") {
		page.Errorf("after the import, the data is %q, %v", data, err)
	}
}

// edit changes a node while another client changes it, too.
func edit(page *visit, session *client.Client) {
	page.Helper()
	page.open("#/tree/services")
	page.awaitText("233 children")
	page.click("New child")
	page.fill("#create [name=name]", "from the page")
	page.fill("#create [name=data]", "one")
	page.act(element("#create .main"), "e.click()")
	page.awaitText("/services/from the page")
	page.click("Edit")
	page.screenshot("edit-phone", 390, 560, "light")
	page.fill("main textarea", "two")
	page.click("Save")
	page.awaitText("two")
	page.click("Edit")
	page.fill("main textarea", "three")
	_, err := session.Set(page.Context(), "/services/from the page", []byte("theirs\r\n"), -1)
	require.NoError(page, err)
	page.click("Save")
	page.awaitText("Another client has changed this znode")
	page.click("Cancel")
	page.awaitText("theirs")
	page.click("Edit")
	page.fill("main textarea", "theirs\nours")
	page.click("Save")
	page.awaitText("ours")
	if data, _, err := session.Get(page.Context(), "/services/from the page"); err != nil || string(data) != "theirs\r\nours" {
		page.Errorf("the line ends of Windows became %q, %v", data, err)
	}
	page.click("Delete")
	page.awaitText("Delete this znode?")
	page.act(element("#remove .main"), "e.click()")
	processes.Eventually(page, "the node is deleted", func() bool {
		_, found, err := session.Exists(page.Context(), "/services/from the page")
		return err == nil && !found
	})
	page.awaitText("233 children") // of the parent, which the page opens by itself
}

// loseServers kills the servers one after another while the page of server 1 is open. If another server leads, it dies
// first.
func loseServers(page *visit) {
	page.Helper()
	page.open("#/")
	page.awaitText("leads")
	first, second := page.cluster.Servers[1], page.cluster.Servers[2]
	if page.cluster.Leader() == second {
		first, second = second, first
	}
	first.Kill()
	page.awaitText(fmt.Sprintf("Writes stop if server 1 or %d fails.", second.ID))
	page.awaitVerdict("warning", "server_down", fmt.Sprint("Server ", first.ID))
	page.screenshot("server-down", 1280, 800, "dark")
	second.Kill()
	page.awaitVerdict("critical", "no_leader")
	page.screenshot("no-leader", 1280, 880, "light")
	page.screenshot("no-leader-phone", 390, 844, "dark")
	page.cluster.Servers[0].Kill()
	page.awaitVerdict("unknown", "This server does not answer.")
	page.screenshot("no-answer", 1280, 300, "light")
	page.cluster.Start(page.cluster.Servers[0])
	page.cluster.Start(first)
	page.awaitText("leads")
}

// TestPageIsReadOnly checks that the page cannot change anything unless a setting allows it. Its cluster has weights.
func TestPageIsReadOnly(t *testing.T) {
	page := newVisit(t, false, func(specs []processes.Spec) { specs[2].Words = "weight=3" })
	page.open("")
	page.awaitText("Writes stop if server 3 fails.")
	processes.Eventually(t, "status agrees with the page", func() bool {
		out, err := processes.Run("status", page.cluster.Addresses()[0], "--may-stop", "1")
		return err == nil && strings.HasPrefix(out, "server 1 may stop")
	})
	if out, err := processes.Run("status", page.cluster.Addresses()[0], "--may-stop", "3"); err == nil {
		t.Errorf("the server with most votes may stop: %s", out)
	}
	page.create(page.connect(), "/a", "x", client.CreateOptions{})
	page.open("#/tree/a")
	page.awaitText("1 byte")
	if page.run(`[...document.querySelectorAll('button')].some(
		b => /New|Edit|Delete/.test(b.innerText) && b.checkVisibility())`) != false {
		t.Error("the page offers to change a node")
	}
	status := page.run(`fetch('api/node?path=/a&version=0', {method: 'PUT', body: 'y'}).then(r => r.status)`)
	if status != 403.0 {
		t.Errorf("a change got status %v, want 403", status)
	}
}
