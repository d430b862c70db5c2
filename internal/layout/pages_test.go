package layout

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	pageLink  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// earlierAnchor keeps the address of a heading that was renamed.
	earlierAnchor = regexp.MustCompile(`<a id="([^"]+)"></a>`)
	notInSlug     = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// readPage returns a page of the repository without its code, and the anchors of its headings.
func readPage(t *testing.T, name string) (text string, anchors []string) {
	t.Helper()
	return readPageIn(t, root, name)
}

func readPageIn(t *testing.T, dir, name string) (text string, anchors []string) {
	t.Helper()
	b, err := os.ReadFile(path.Join(dir, name))
	require.NoError(t, err)
	text = codeBlock.ReplaceAllString(string(b), "")
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	for _, a := range earlierAnchor.FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, a[1])
	}
	return text, anchors
}

// findPages returns the names of the files in a directory that match one of the patterns.
func findPages(t *testing.T, dir string, patterns ...string) []string {
	t.Helper()
	var all []string
	for _, pattern := range patterns {
		pages, err := fs.Glob(os.DirFS(dir), pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("%s: %d pages, %v", pattern, len(pages), err)
		}
		all = append(all, pages...)
	}
	return all
}

// repositoryLink is how a copy of the manual links to a file that it does not contain.
const repositoryLink = "https://github.com/zabkeeper/zabkeeper/blob/main/"

// checkLinks checks the links of a page in a copy of the manual, and returns the files to which they lead.
func checkLinks(t *testing.T, dir, page string) (targets []string) {
	t.Helper()
	text, _ := readPageIn(t, dir, page)
	for _, link := range pageLink.FindAllStringSubmatch(text, -1) {
		file, anchor, _ := strings.Cut(link[1], "#")
		within := dir
		target := path.Join(path.Dir(page), file)
		switch {
		case strings.HasPrefix(file, repositoryLink):
			within = root
			target = strings.TrimPrefix(file, repositoryLink)
		case strings.Contains(file, "://"):
			continue
		case file == "":
			target = page
		}
		targets = append(targets, target)
		if _, err := os.Stat(path.Join(within, target)); err != nil {
			t.Errorf("%s: the link %s leads nowhere", page, link[1])
		} else if anchor != "" {
			if _, anchors := readPageIn(t, within, target); !slices.Contains(anchors, anchor) {
				t.Errorf("%s: %s has no heading for the link %s", page, target, link[1])
			}
		}
	}
	return targets
}

// indexOf returns the index of a page's book: the contributors' book, or the manual.
func indexOf(page string) string {
	if dir := path.Dir(page); dir == "docs/internals" || dir == "docs/design" {
		return "docs/internals/index.md"
	}
	return "docs/index.md"
}

// TestLinksOfPages: links between pages lead somewhere, and each book's index lists the pages of that book and no others.
func TestLinksOfPages(t *testing.T) {
	links := map[string][]string{}
	for _, page := range findPages(t, root, "*.md", "docs/*.md", "docs/*/*.md") {
		links[page] = checkLinks(t, root, page)
	}
	for _, page := range findPages(t, root, "docs/*.md", "docs/*/*.md") {
		index := indexOf(page)
		if page == index {
			continue
		}
		if !slices.Contains(links[index], page) {
			t.Errorf("%s has no link to %s", index, page)
		}
		if index != "docs/index.md" && slices.Contains(links["docs/index.md"], page) {
			t.Errorf("docs/index.md links to %s, which belongs to the contributors' book", page)
		}
	}
}

// TestLinksOfThePackagedManual checks the copy that the packages and the archives contain, which lacks the source code.
func TestLinksOfThePackagedManual(t *testing.T) {
	dir := t.TempDir()
	if output, err := exec.CommandContext(t.Context(), root+"/packaging/copy-manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for _, page := range findPages(t, dir, "*.md", "docs/*.md", "docs/*/*.md") {
		checkLinks(t, dir, page)
	}
}
