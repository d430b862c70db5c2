package config

import (
	"os"
	"slices"
	"strconv"
	"strings"
)

// memoryKeys have the same names in a zoo.cfg as in TOML, because logs and alerts name them.
var memoryKeys = []string{"tree_bytes_max", "watches_bytes_max", "sessions_bytes_max", "watch_history_bytes", "result_history_bytes"}

func zooMemory() (keys []zooKey) {
	for _, name := range memoryKeys {
		preset := "0"
		if name == "watch_history_bytes" || name == "result_history_bytes" {
			preset = "8388608"
		}
		keys = append(keys, zooKey{name, ownKey, inFileOrFlag, anyTextRule, preset, "not in ZooKeeper", handledAs(name, "")})
	}
	return keys
}

// warnOfHeapLimit warns that -Xmx has no effect, which means that the server might take memory that other programs
// need. Setting GOMEMLIMIT silences the warning, because start scripts add -Xmx by themselves, and an operator cannot
// always remove it.
func (z *zooCfg) warnOfHeapLimit(flags []property) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// Search backward, because Java obeys the last -Xmx.
	for _, p := range slices.Backward(flags) {
		if strings.HasPrefix(p.key, "-Xmx") {
			z.warnings.add(p.file, p.line, p.key, "has no effect, so the server may use all memory of its machine or container",
				"to limit it, set GOMEMLIMIT in the server's environment, as in GOMEMLIMIT=2GiB; see docs/operate/sizing.md")
			return
		}
	}
}

func (z *zooCfg) applyMemoryLimits() {
	z.config.ResultHistoryBytesSet = z.values["result_history_bytes"].value != ""
	for _, s := range z.config.settings() {
		if v := z.values[s.key]; slices.Contains(memoryKeys, s.key) && v.value != "" {
			var value any = v.value
			if n, err := strconv.ParseInt(v.value, 10, 64); err == nil {
				value = n
			}
			if what := s.assign(value); what != "" {
				z.problem(v.property, what, strings.ReplaceAll(s.fix(), `"`, "")) // a zoo.cfg has no quotes
			}
		}
	}
}
