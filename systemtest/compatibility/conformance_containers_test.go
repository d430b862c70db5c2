package compatibility

import (
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestConformanceOfContainers: outside a multi the opcode decides whether a create makes a container, and in a multi the flags do.
func TestConformanceOfContainers(t *testing.T) {
	for _, kind := range kinds() {
		t.Run(kind, func(t *testing.T) {
			const interval = "znode.container.checkIntervalMs=100"
			u := connect(t, New(t, kind, Configuration{Lines: interval + "\n", Java: []string{"-D" + interval}}))
			root := createRowRoot(t, u)
			record := func(path string) []byte { return createRecord(path, "value", wire.FlagContainer, openACL) }
			use := func(path string) {
				u.mustCreate(path+"/child", "", 0)
				u.delete(path+"/child", -1)
			}
			exists := func(path string) bool { return u.do(wire.OpExists, watchRecord(path, false)).Err == wire.OK }
			plain := []wire.OpCode{wire.OpCreate, wire.OpCreate2}
			for _, code := range plain {
				path := fmt.Sprintf("%s/%d", root, code)
				u.do(code, record(path))
				use(path)
			}
			// The second container is removed by a search that began after the plain nodes had lost their children.
			for range 2 {
				u.multi(wire.OpMulti, op{wire.OpCreate, record(root + "/in-multi")})
				use(root + "/in-multi")
				processes.Eventually(t, "the container is removed", func() bool { return !exists(root + "/in-multi") })
			}
			for _, code := range plain {
				equal(t, fmt.Sprintf("the node of %v exists", code), exists(fmt.Sprintf("%s/%d", root, code)), true)
			}
		})
	}
}
