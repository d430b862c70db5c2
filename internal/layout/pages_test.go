package layout

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	pageLink  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInSlug = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// readPage returns a page without its code, and the anchors of its headings.
func readPage(t *testing.T, name string) (text string, anchors []string) {
	t.Helper()
	b, err := os.ReadFile(path.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	text = codeBlock.ReplaceAllString(string(b), "")
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return text, anchors
}

// findPages returns the names of the files that match a pattern.
func findPages(t *testing.T, pattern string) []string {
	t.Helper()
	pages, err := fs.Glob(os.DirFS(root), pattern)
	if err != nil || len(pages) == 0 {
		t.Fatalf("%s: %d pages, %v", pattern, len(pages), err)
	}
	return pages
}

// TestLinksOfPages: links between pages lead somewhere, and the index of each folder has one to every page.
func TestLinksOfPages(t *testing.T) {
	pages := append(findPages(t, "docs/*.md"), findPages(t, "docs/*/*.md")...)
	fromIndex := []string{"docs/index.md"}
	for _, page := range append(pages, "README.md", "CONTRIBUTING.md", "SECURITY.md") {
		text, _ := readPage(t, page)
		for _, link := range pageLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			if path.Base(page) == "index.md" {
				fromIndex = append(fromIndex, target)
			}
			if _, err := os.Stat(path.Join(root, target)); err != nil {
				t.Errorf("%s: the link %s leads nowhere", page, link[1])
			} else if anchor != "" {
				if _, anchors := readPage(t, target); !slices.Contains(anchors, anchor) {
					t.Errorf("%s: %s has no heading for the link %s", page, target, link[1])
				}
			}
		}
	}
	for _, page := range pages {
		if !slices.Contains(fromIndex, page) {
			t.Errorf("no index.md has a link to %s", page)
		}
	}
}
