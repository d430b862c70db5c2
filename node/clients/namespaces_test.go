package clients

import (
	"fmt"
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
	srv.service.FlushConnCounters()
	if list := srv.service.Counters.Namespaces.List(); len(list) != 1 || list[0].Name != "café" {
		t.Errorf("got %+v", list)
	}
}

func TestDeletedNamespacesMakeRoom(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	for i := range 300 {
		path := fmt.Sprint("/test-", i)
		client.write(1, wire.OpCreate, create(path, 0))
		client.write(2, wire.OpDelete, (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(nil))
		srv.settle()
	}
	client.write(3, wire.OpCreate, create("/payments", 0))
	srv.settle()
	srv.service.ForgetDeletedNamespaces()
	if list := srv.service.Counters.Namespaces.List(); len(list) != 1 || list[0].Name != "payments" {
		t.Errorf("got %+v", list)
	}
}
