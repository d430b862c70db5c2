package webpage

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// awaitVerdict waits until the banner and the badge have a level, and the banner has these texts.
func (v *visit) awaitVerdict(level string, texts ...string) {
	v.Helper()
	for _, text := range texts {
		processes.Eventually(v, fmt.Sprintf("the verdict is %s, with %q", level, text), func() bool {
			shown, _ := v.run(fmt.Sprintf(`document.querySelector('#health.%s') && document.querySelector('.verdict.%[1]s')?.innerText`, level)).(string)
			return strings.Contains(shown, text)
		})
	}
}

// tile returns the number that a tile shows, or 0.
func (v *visit) tile(name string) float64 {
	v.Helper()
	n, _ := v.run(fmt.Sprintf(`parseFloat([...document.querySelectorAll('.tile')].find(t => t.firstChild.innerText === %q)
		?.querySelector('.value').innerText.replace(/[,<]/g, '')) || 0`, name)).(float64)
	return n
}

// checkFigures checks that the first view counts what a client does.
func checkFigures(page *visit, c *client.Client) {
	page.Helper()
	began := time.Now()
	processes.Eventually(page, "the page shows reads and writes", func() bool {
		for range 1 + time.Since(began)/time.Second%7 {
			_, _, _ = c.Get(page.Context(), "/services/billing")
		}
		_, _ = c.Set(page.Context(), "/services/worker-000", []byte("0"), client.AnyVersion)
		hasHistory := *pictures == "" || time.Since(began) > 20*time.Second
		return hasHistory && page.tile("Reads/s") > 0 && page.tile("Writes/s") > 0
	})
	processes.Eventually(page, "the page counts the two clients, and not itself", func() bool { return page.tile("Clients") == 2 })
	if znodes := page.tile("Znodes"); znodes < 235 {
		page.Errorf("the page counts %v znodes", znodes)
	}
	version, err := processes.Run("--version")
	shown, _ := page.run(`document.querySelector('[data-name=Version]').innerText`).(string)
	if err != nil || shown == "" || !strings.Contains(version, shown) {
		page.Errorf("the page shows the version %q; the program says %q, %v", shown, version, err)
	}
}

// TestFullMemory follows an operator of a cluster without a super user, from the verdict to the subtree that has leaked.
func TestFullMemory(t *testing.T) {
	page := newVisit(t, true, func(specs []processes.Spec) {
		for i := range specs {
			specs[i].Settings = strings.Replace(specs[i].Settings, superUser, "tree_bytes_max = 8_000_000\n", 1)
		}
	})
	c := page.connect()
	data := make([]byte, 50_000)
	for i := 0; ; i++ {
		_, err := c.Create(t.Context(), fmt.Sprint("/uploads/", i), data, client.CreateOptions{Parents: true})
		if errors.Is(err, client.ErrQuotaExceeded) {
			break
		}
		if err != nil || i == 1000 {
			t.Fatalf("node %d: %v", i, err)
		}
	}
	page.open("")
	page.awaitVerdict("critical", "memory_full", "Next step", "zabkeeper top")
	processes.Eventually(t, "the memory is shown as full", func() bool { return page.tile("Memory") >= 90 })
	processes.Eventually(t, "the rates are known", func() bool { return !strings.Contains(page.text(), "measuring") })
	page.screenshot("memory", 1280, 770, "light")
	page.screenshot("memory-dark", 1280, 720, "dark")
	page.screenshot("memory-phone", 390, 844, "light")

	page.click("Top")
	page.awaitText("zabkeeper top --page-token")
	page.screenshot("top-closed", 1280, 520, "light")
	page.fill("[aria-label=Token]", "GUESSED")
	page.click("Open Top")
	page.awaitText("does not accept the token")
	var out string
	processes.Eventually(t, "all servers accept a token", func() bool {
		var err error
		out, err = processes.Run("top", "--page-token", page.cluster.Addresses()[2])
		return err == nil && !strings.Contains(out, "will not accept")
	})
	words := strings.Fields(out)
	page.fill("[aria-label=Token]", words[len(words)-1])
	page.click("Open Top")
	page.awaitText("/uploads")
	page.setSize(1280, 770) // in a narrow window, tables have no headings
	page.click("Stored")
	page.awaitText("▼ Stored")

	page.open("#/tree/uploads")
	page.click("Delete")
	page.awaitText("cannot be undone")
	count, _ := page.run(`document.querySelector('#remove input').pattern`).(string)
	page.typeText(count)
	page.key("Enter")
	page.awaitText("1 child")
	page.open("#/")
	processes.Eventually(t, "the memory is free", func() bool { return page.tile("Znodes") > 0 && page.tile("Memory") < 50 })
}
