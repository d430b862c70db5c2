package connectstring

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNormalize(t *testing.T) {
	assert.Equal(t, "a:1,b:2,c/x y", Normalize(` "a:1; b:2", c/x y`))
}

func TestChrootWarning(t *testing.T) {
	servers := []string{"zk1.example:2181"}
	for chroot, host := range map[string]string{
		"/app,b:2181/app":    "b:2181",
		"/app,b:2181":        "b:2181",
		"/app, b:2181/other": "b:2181",
		"/app;b:2181":        "b:2181",
		"/a/b,second/a/b":    "second",
		"/app,[::1]:2181":    "[::1]:2181",
		"/app,192.0.2.1":     "192.0.2.1",
		"/app,zk2.example":   "zk2.example",
	} {
		assert.Contains(t, ChrootWarning(servers, chroot), "so "+host+" is not used as a server", chroot)
	}
	for _, chroot := range []string{"", "/app", "/a,b", "/a,b/c", "/my app", "/hosts/b:2181", "/CN=a,OU=b", "/a,1", "/a,/a,"} {
		assert.Empty(t, ChrootWarning(servers, chroot), chroot)
	}
}
