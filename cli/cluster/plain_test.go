package cluster

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
)

func TestDropInheritedTLS(t *testing.T) {
	dir := t.TempDir()
	if err := certificates.Make(dir, time.Hour, nil); err != nil {
		t.Fatal(err)
	}
	ca := filepath.Join(dir, "ca.pem")
	t.Setenv("ZABKEEPER_CA", ca)
	t.Setenv("ZABKEEPER_AUTH", "digest:anna:secret")
	before := client.DefaultDialer
	defer func() { client.DefaultDialer = before }()
	for _, flag := range []string{"", ca} {
		f := &Flags{ca: flag}
		if _, err := f.Find("a:1"); err != nil {
			t.Fatal(err)
		}
		dropped := f.DropInheritedTLS()
		c, err := f.Find("a:1")
		if err != nil {
			t.Fatal(err)
		}
		want := flag != ""
		if dropped == want || f.Encrypted() != want || c.LogsIn() != want {
			t.Errorf("with --ca %q: dropped %v, encrypted %v, logs in %v", flag, dropped, f.Encrypted(), c.LogsIn())
		}
	}
}
