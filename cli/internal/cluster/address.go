package cluster

import (
	"net"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

var (
	hostPort = regexp.MustCompile(`^([^/\\\s:,]*|\[[0-9a-fA-F:.%]+\]):\d{1,5}(/.*)?$`)
	pathLike = regexp.MustCompile(`^(/|\.{1,2}(/|$)|~|s3://)`)
)

// NamesServer reports whether an argument can only be meant as the address of servers.
func NamesServer(arg string) bool {
	if IsPath(arg) {
		return false
	}
	if _, isService := resolver.ServiceName(arg); isService {
		return true
	}
	first, _, several := strings.Cut(arg, ",")
	host, _, _ := strings.Cut(first, "/")
	return HasPort(arg) || net.ParseIP(host) != nil || host == "localhost" || several && !strings.Contains(first, "/")
}

// HasPort reports whether an argument begins with HOST:PORT.
func HasPort(arg string) bool {
	first, _, _ := strings.Cut(arg, ",")
	return hostPort.MatchString(first)
}

// IsPath reports whether an argument begins like the path of a file or folder, or like the URL of a backup store.
func IsPath(arg string) bool {
	return filepath.IsAbs(arg) || pathLike.MatchString(filepath.ToSlash(arg))
}
