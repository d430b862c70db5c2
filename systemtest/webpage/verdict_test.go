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

// verdict waits until the banner and the badge have a level, and the banner has these texts.
func (v *visit) verdict(level string, texts ...string) {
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

// figures checks that the first view counts what a client does.
func figures(v *visit, c *client.Client) {
	v.Helper()
	began := time.Now()
	processes.Eventually(v, "the page shows reads and writes", func() bool {
		for range 1 + time.Since(began)/time.Second%7 {
			_, _, _ = c.Get(v.Context(), "/services/billing")
		}
		_, _ = c.Set(v.Context(), "/services/worker-000", []byte("0"), client.AnyVersion)
		hasHistory := *pictures == "" || time.Since(began) > 20*time.Second
		return hasHistory && v.tile("Reads/s") > 0 && v.tile("Writes/s") > 0
	})
	processes.Eventually(v, "the page counts the two clients, and not itself", func() bool { return v.tile("Clients") == 2 })
	if znodes := v.tile("Znodes"); znodes < 235 {
		v.Errorf("the page counts %v znodes", znodes)
	}
	version, err := processes.Run("--version")
	shown, _ := v.run(`document.querySelector('[data-name=Version]').innerText`).(string)
	if err != nil || shown == "" || !strings.Contains(version, shown) {
		v.Errorf("the page shows the version %q; the program says %q, %v", shown, version, err)
	}
}

// TestFullMemory follows an operator of a cluster without a super user, from the verdict to the subtree that has leaked.
func TestFullMemory(t *testing.T) {
	v := newVisit(t, true, func(specs []processes.Spec) {
		for i := range specs {
			specs[i].Settings = strings.Replace(specs[i].Settings, superUser, "tree_bytes_max = 8_000_000\n", 1)
		}
	})
	c := v.connect()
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
	v.open("")
	v.verdict("critical", "memory_full", "Next step", "zabkeeper top")
	processes.Eventually(t, "the memory is shown as full", func() bool { return v.tile("Memory") >= 90 })
	processes.Eventually(t, "the rates are known", func() bool { return !strings.Contains(v.text(), "measuring") })
	v.picture("memory", 1280, 770, "light")
	v.picture("memory-dark", 1280, 720, "dark")
	v.picture("memory-phone", 390, 844, "light")

	v.click("Top")
	v.sees("zabkeeper top --page-token")
	v.picture("top-closed", 1280, 520, "light")
	v.fill("[aria-label=Token]", "GUESSED")
	v.click("Open Top")
	v.sees("does not accept the token")
	var out string
	processes.Eventually(t, "all servers accept a token", func() bool {
		var err error
		out, err = processes.Run("top", "--page-token", v.cluster.Addresses()[2])
		return err == nil && !strings.Contains(out, "will not accept")
	})
	words := strings.Fields(out)
	v.fill("[aria-label=Token]", words[len(words)-1])
	v.click("Open Top")
	v.sees("/uploads")
	v.click("Stored")
	v.sees("▼ Stored")

	v.open("#/tree/uploads")
	v.click("Delete")
	v.sees("cannot be undone")
	count, _ := v.run(`document.querySelector('#remove input').pattern`).(string)
	v.types(count)
	v.key("Enter")
	v.sees("1 child")
	v.open("#/")
	processes.Eventually(t, "the memory is free", func() bool { return v.tile("Znodes") > 0 && v.tile("Memory") < 50 })
}
