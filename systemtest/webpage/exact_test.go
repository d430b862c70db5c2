package webpage

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
)

// exactData checks that different data never looks the same, and that no name or value reorders the text around it.
func exactData(page *visit, session *client.Client) {
	page.Helper()
	page.create(session, "/exact", "", client.CreateOptions{})
	for i, n := range []struct{ data, shown string }{
		{"admin=\u202eeslaf", "admin=U+202Eeslaf"},
		{"{\"a\u200b\":\"\u2066b\u00a0\"}", "\"aU+200B\": \"U+2066bU+00A0\""},
		{"\ufeff{}", "U+FEFF{}"},
		{" a  b\r\n", "U+0020a  bU+000DU+000A"},
		{"<img src=x>\U000e0041", "<img src=x>U+E0041"},
		{strings.Repeat("a\u200b", 100_000) + "end", "a<U+200B>end"},
	} {
		page.create(session, fmt.Sprint("/exact/", i), n.data, client.CreateOptions{})
		page.open(fmt.Sprint("#/tree/exact/", i))
		page.awaitText(n.shown)
	}
	page.create(session, "/exact/gpj.\u202eexe  x ", `["שלום","עולם"]x`, client.CreateOptions{})
	page.open("#/tree/exact")
	page.click("gpj.U+202Eexe  xU+0020")
	page.awaitText("/exact/gpj.U+202Eexe  xU+0020")
	page.awaitText("עולם")
	if page.run(`(([a, b]) => a.offsetLeft < b.offsetLeft)(document.querySelectorAll('pre bdi'))`) != true {
		page.Error("two words in Hebrew have changed places")
	}
	if got := page.run(`document.querySelector('.path input').value`); got != "/exact/gpj.<U+202E>exe  x " {
		page.Errorf("the field of the path has %q", got)
	}
	page.screenshot("exact", 1280, 640, "light")
	page.key("/")
	page.typeText("/exact/missing<U+202E>")
	page.key("Enter")
	page.awaitText("does not exist")
	page.awaitText("/exact/missingU+202E")
	if strings.Contains(page.text(), "\u202e") {
		page.Error("an error message has a character that reverses text")
	}
}
