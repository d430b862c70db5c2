package clients

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestOnlyValidNamesAreNamespaces: they become labels of Prometheus and lines of mntr.
func TestOnlyValidNamesAreNamespaces(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	for _, path := range []string{"/caf\xe9", "/a\nb", "/café"} {
		client.call(wire.OpMultiRead, wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get(path)...)))
	}
	srv.service.UpdateCounters()
	if list := srv.service.Counters.Namespaces.List(); len(list) != 1 || list[0].Name != "café" {
		t.Errorf("got %+v", list)
	}
}
