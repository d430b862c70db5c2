package webpage

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
)

// exactData checks that different data never looks the same, and that no name or value reorders the text around it.
func exactData(v *visit, c *client.Client) {
	v.Helper()
	v.create(c, "/exact", "", client.CreateOptions{})
	for i, n := range []struct{ data, shown string }{
		{"admin=\u202eeslaf", "admin=U+202Eeslaf"},
		{"{\"a\u200b\":\"\u2066b\u00a0\"}", "\"aU+200B\": \"U+2066bU+00A0\""},
		{"\ufeff{}", "U+FEFF{}"},
		{" a  b\r\n", "U+0020a  bU+000DU+000A"},
		{"<img src=x>\U000e0041", "<img src=x>U+E0041"},
		{strings.Repeat("a\u200b", 100_000) + "end", "a<U+200B>end"},
	} {
		v.create(c, fmt.Sprint("/exact/", i), n.data, client.CreateOptions{})
		v.open(fmt.Sprint("#/tree/exact/", i))
		v.sees(n.shown)
	}
	v.create(c, "/exact/gpj.\u202eexe  x ", `["שלום","עולם"]x`, client.CreateOptions{})
	v.open("#/tree/exact")
	v.click("gpj.U+202Eexe  xU+0020")
	v.sees("/exact/gpj.U+202Eexe  xU+0020")
	v.sees("עולם")
	if v.run(`(([a, b]) => a.offsetLeft < b.offsetLeft)(document.querySelectorAll('pre bdi'))`) != true {
		v.Error("two words in Hebrew have changed places")
	}
	if got := v.run(`document.querySelector('.path input').value`); got != "/exact/gpj.<U+202E>exe  x " {
		v.Errorf("the field of the path has %q", got)
	}
	v.picture("exact", 1280, 640, "light")
	v.key("/")
	v.types("/exact/missing<U+202E>")
	v.key("Enter")
	v.sees("does not exist")
	v.sees("/exact/missingU+202E")
	if strings.Contains(v.text(), "\u202e") {
		v.Error("an error message has a character that reverses text")
	}
}
