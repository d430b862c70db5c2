// Package layout checks rules that concern the whole module: what packages may import, which code is
// pure, and that docs/internals/rules.md is true.
package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/zabkeeper/zabkeeper/"

// allowedImports says what the packages that need protection may import of this module, as prefixes: pure and
// stepped code, storage, and the client library. Other packages may import what they like.
var allowedImports = map[string][]string{
	"zab/zxid":                      {},
	"zab/record":                    {"zab/zxid"},
	"zab/quorum":                    {"zab/zxid"},
	"zab":                           {"internal/protocol/deviation", "zab"},
	"zab/internal/nodetable":        {"zab/zxid", "zab/quorum"},
	"election":                      {"zab/zxid", "zab/quorum"},
	"internal/protocol/refusal":     {},
	"internal/protocol/watchreplay": {"wire"},
	"internal/sidecar/resume":       {"wire"},
	"internal/sidecar/conntrack":    {"internal/sidecar/resume", "internal/security/sasl", "wire"},
	"internal/sidecar/steering":     {},
	"node/internal/resulthistory":   {"internal/sidecar/resume", "tree", "wire", "zab/zxid"},
	"internal/protocol/memberlist":  {"internal/network/loopback", "wire"},
	"internal/protocol/role":        {},
	"wire":                          {},
	"wire/zookeeper":                {"wire"},
	"tree":                          {"internal/protocol/ipscheme", "internal/security/access", "zab/zxid", "wire"},
	"internal/security/access":      {"wire"},
	"balancer/internal/routes":      {},
	"node/internal/roster":          {"internal/diagnostics/remedy", "internal/protocol/memberlist", "node/addressing", "zab", "tree", "wire"},
	"node/addressing":               {"wire", "zab"},
	"node/internal/linkprobe":       {"zab"},
	"node/lineage":                  {"node/internal/roster", "tree", "wire", "zab"},
	"node/replica": {
		"election",
		"internal/diagnostics/remedy",
		"internal/protocol/memberlist",
		"node/addressing",
		"node/internal/digests",
		"node/internal/linkprobe",
		"node/internal/resulthistory",
		"node/internal/roster",
		"node/lineage",
		"tree",
		"wire",
		"zab",
	},
	"node/internal/worker":      {},
	"migration/standin":         {"zab", "wire/zookeeper"},
	"node/internal/latency":     {},
	"node/internal/serving":     {},
	"node/internal/digests":     {"zab/zxid"},
	"node/internal/flowcontrol": {},
	"node/internal/diskspace":   {"internal/system/disklimit", "node/internal/usage", "zab/zxid"},
	"node/internal/state":       {"node/internal/diskspace", "node/internal/serving", "node/internal/window", "node/replica", "zab"},
	"node/clients": {
		"internal/diagnostics/diagnosis",
		"internal/protocol/memberlist",
		"internal/protocol/watchreplay",
		"internal/security/access",
		"internal/security/policy",
		"node/auth",
		"node/clients/internal",
		"node/internal",
		"node/internal/latency",
		"node/internal/state",
		"node/internal/worker",
		"tree",
		"wire",
		"zab",
	},
	"node/engine": {
		"election",
		"internal/diagnostics/diagnosis",
		"internal/diagnostics/remedy",
		"internal/diagnostics/tracing",
		"internal/protocol/memberlist",
		"internal/protocol/refusal",
		"internal/protocol/role",
		"internal/security/sasl/peerlogin",
		"node/addressing",
		"node/disk",
		"node/internal/digests",
		"node/internal/diskspace",
		"node/internal/roster",
		"node/internal/serving",
		"node/internal/snapshotrule",
		"node/internal/window",
		"node/internal/latency",
		"node/lineage",
		"node/peer",
		"node/replica",
		"node/internal/state",
		"storage",
		"node/internal/worker",
		"tree",
		"wire",
		"zab",
	},
	"node/disk": {"internal/diagnostics/remedy", "node/internal/diskspace", "node/lineage", "node/replica", "storage", "tree", "wire", "zab"},
	"node/peer": {
		"election",
		"node/addressing",
		"internal/network/resolver",
		"internal/network/socket",
		"internal/system/product",
		"internal/protocol/refusal",
		"internal/security/protection",
		"internal/security/sasl/peerlogin",
		"internal/security/sasl/realms",
		"internal/system/errno",
		"zab",
	},
	"storage/vfs":               {"internal/files/atomicfile", "internal/system/errno", "internal/system/resources"},
	"storage/wal":               {"storage/vfs", "zab"},
	"storage/snapshot":          {"storage/vfs", "zab"},
	"storage/datadir":           {"internal/diagnostics/remedy", "internal/system/errno", "storage/vfs", "zab"},
	"client/internal/errortext": {"wire"},
	"client": {
		"client/internal/errortext",
		"internal/network/localauth",
		"internal/network/resolver",
		"internal/parallel",
		"internal/protocol/sendorder",
		"internal/protocol/watchreplay",
		"internal/security/sasl",
		"internal/settings/connectstring",
		"internal/system/errno",
		"wire",
	},
	"client/recipes": {"client", "internal/parallel", "internal/security/defaultacl", "internal/wait", "wire"},
	"client/subtree": {
		"client",
		"client/subtree/internal/spool",
		"internal/diagnostics/wording",
		"internal/parallel",
		"internal/protocol/ipscheme",
		"internal/security/defaultacl",
		"wire",
	},
}

// pure packages hold no clock, goroutine, lock, I/O, logger or global random.
var pure = []string{
	"balancer/internal/routes",
	"election",
	"internal/network/loopback",
	"internal/protocol/deviation",
	"internal/protocol/ipscheme",
	"internal/protocol/leaderport",
	"internal/protocol/memberlist",
	"internal/protocol/zpath",
	"internal/security/access",
	"internal/sidecar/conntrack",
	"internal/sidecar/resume",
	"internal/sidecar/steering",
	"migration/standin",
	"node/addressing",
	"node/internal/digests",
	"node/internal/flowcontrol",
	"node/internal/linkprobe",
	"node/internal/resulthistory",
	"node/internal/roster",
	"node/lineage",
	"node/replica",
	"tree",
	"wire",
	"wire/zookeeper",
	"zab",
	"zab/internal/nodetable",
	"zab/quorum",
	"zab/record",
	"zab/zxid",
}

// stepped packages run in the simulator as they are: what goroutines do is cut into steps,
// and bytes, time and randomness come from outside (package worker).
var stepped = []string{"node/internal/state", "node/clients", "node/engine", "node/internal/latency", "node/internal/worker"}

// isStepped also holds for the parts of these packages, which are in the internal folders below node.
func isStepped(dir string) bool {
	isPart := strings.HasPrefix(dir, "node/") && strings.Contains(dir, "/internal/")
	return slices.Contains(stepped, dir) || isPart && dir != "node/internal/cost" && dir != "node/internal/topserver"
}

var forbiddenInStepped = []string{"net", "net/http", "os", "os/exec", "log", "log/slog", "context", "syscall", "crypto/rand", "io/ioutil"}

var forbiddenInPure = []string{"time", "math/rand", "net", "net/http", "os", "os/exec", "sync", "sync/atomic", "log", "log/slog", "context", "syscall", "crypto/rand", "io/ioutil"}

var vagueNames = []string{"util", "utils", "common", "helpers", "misc", "types", "base", "shared"}

type source struct {
	dir  string // of the package, relative to the module
	name string
	file *ast.File
	fset *token.FileSet
	test bool
}

// root is the module's folder.
const root = "../.."

// sources returns the module's files, which are parsed once. That must not happen in TestMain: go test does not see what it
// reads there, and would report an earlier result.
var sources = sync.OnceValue(func() (all []source) {
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || hasModule(name)) {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		name = strings.TrimPrefix(filepath.ToSlash(name), root+"/")
		dir := strings.TrimPrefix(path.Dir(name), ".")
		all = append(all, source{dir: dir, name: name, file: f, fset: fset, test: strings.HasSuffix(name, "_test.go")})
		return nil
	})
	if err != nil {
		panic(err)
	}
	return all
})

func hasModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}

// importableEverywhere may be imported by every package.
var importableEverywhere = []string{
	"internal/clock",
	"internal/invariant",
	"internal/protocol/formats",
	"internal/protocol/leaderport",
	"internal/protocol/refusal",
	"internal/protocol/zpath",
	"internal/reuse",
	"internal/system/loglimit",
	"internal/system/startlog",
}

func allowed(prefixes []string, imported string) bool {
	if slices.Contains(importableEverywhere, imported) {
		return true
	}
	for _, prefix := range prefixes {
		if imported == prefix || strings.HasPrefix(imported, prefix+"/") {
			return true
		}
	}
	return false
}

func TestProtectedPackagesImportOnlyWhatIsAllowed(t *testing.T) {
	found := map[string]bool{}
	for _, s := range sources() {
		prefixes, protected := allowedImports[s.dir]
		found[s.dir] = true
		if s.test {
			continue
		}
		for _, spec := range s.file.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			own, isOwn := strings.CutPrefix(imported, module)
			if isOwn && protected && !allowed(prefixes, own) {
				t.Errorf("%s imports %s, which is not below it", s.name, own)
			}
			onlyFormats := s.name == "wire/errorcode_words.go" && imported == "log/slog" // it returns a value, and logs nothing
			if slices.Contains(pure, s.dir) && slices.Contains(forbiddenInPure, imported) && !onlyFormats {
				t.Errorf("%s imports %s; a pure package takes time, randomness and I/O as inputs", s.name, imported)
			}
		}
	}
	for _, dir := range slices.Concat(slices.Collect(maps.Keys(allowedImports)), pure, stepped) {
		if !found[dir] {
			t.Errorf("there is no package %s to protect", dir)
		}
	}
}

// TestOnlyTestsImportTestify keeps the library out of the program, and out of programs that use our packages.
func TestOnlyTestsImportTestify(t *testing.T) {
	for _, s := range sources() {
		if s.test || strings.HasPrefix(s.dir, "systemtest/") {
			continue
		}
		for _, spec := range s.file.Imports {
			if strings.Contains(spec.Path.Value, "stretchr/testify") {
				t.Errorf("%s imports %s, which is only for tests", s.name, spec.Path.Value)
			}
		}
	}
}

func TestPureCodeStartsNothing(t *testing.T) {
	for _, s := range sources() {
		if s.test || !slices.Contains(pure, s.dir) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType:
				t.Errorf("%s: goroutines and channels do not belong into a pure package", s.fset.Position(n.Pos()))
			}
			return true
		})
	}
}

// TestSteppedCodeNeverWaits: a step waits for locks and the disk, and for nothing else.
func TestSteppedCodeNeverWaits(t *testing.T) {
	for _, s := range sources() {
		if s.test || !isStepped(s.dir) {
			continue
		}
		for _, spec := range s.file.Imports {
			if imported, _ := strconv.Unquote(spec.Path.Value); slices.Contains(forbiddenInStepped, imported) {
				t.Errorf("%s imports %s; a stepped package gets bytes, time and randomness from outside", s.name, imported)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType:
				t.Errorf("%s: goroutines and channels do not belong into a stepped package", s.fset.Position(n.Pos()))
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && (x.Name == "sync" && (n.Sel.Name == "Cond" || n.Sel.Name == "WaitGroup") ||
					x.Name == "time" && slices.Contains([]string{"Now", "Since", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}, n.Sel.Name)) {
					t.Errorf("%s: %s.%s does not belong into a stepped package", s.fset.Position(n.Pos()), x.Name, n.Sel.Name)
				}
			}
			return true
		})
	}
}

func TestEveryPackageStatesItsContract(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources() {
		if _, seen := documented[s.dir]; !seen && !s.test {
			documented[s.dir] = false
		}
		if s.file.Doc != nil && !s.test {
			documented[s.dir] = true
		}
	}
	for dir, ok := range documented {
		if !ok {
			t.Errorf("package %q has no package comment", dir)
		}
	}
}

func TestNamesSayWhatIsInside(t *testing.T) {
	for _, s := range sources() {
		words := append(strings.Split(s.dir, "/"), strings.TrimSuffix(path.Base(s.name), ".go"))
		for _, w := range words {
			if slices.Contains(vagueNames, w) {
				t.Errorf("%s: %q says nothing about the content", s.name, w)
			}
		}
	}
}

// TestOnlyTransitionsAssignTheRole: in package zab, only transitions.go may assign the role or the phase.
func TestOnlyTransitionsAssignTheRole(t *testing.T) {
	for _, s := range sources() {
		if s.dir != "zab" || s.test || path.Base(s.name) == "transitions.go" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			a, ok := n.(*ast.AssignStmt)
			if !ok {
				return true
			}
			for _, left := range a.Lhs {
				if sel, ok := left.(*ast.SelectorExpr); ok && (sel.Sel.Name == "role" || sel.Sel.Name == "phase") {
					t.Errorf("%s assigns %s; only transitions.go does", s.fset.Position(a.Pos()), sel.Sel.Name)
				}
			}
			return true
		})
	}
}
