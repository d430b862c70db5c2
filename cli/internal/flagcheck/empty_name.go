package flagcheck

import (
	"fmt"
	"net"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
)

// Empty returns the error for something that is empty, such as "an argument".
func Empty(what string) error {
	return fmt.Errorf("%s is empty; is a variable not set? Nothing was changed", what)
}

// EmptyInPath returns an error if the path of a znode has an empty name.
func EmptyInPath(path string) error {
	if path != "/" && (path == "" || strings.HasSuffix(path, "/") || strings.Contains(path, "//")) {
		return Empty(fmt.Sprintf("a name in the path %q", path))
	}
	return nil
}

// EmptyInAddress returns an error if an address of servers has an empty host or port, or ends with a path that has an empty
// name. The address may also be only a path.
func EmptyInAddress(address string) error {
	if address == "" {
		return Empty("the address of the servers")
	}
	hosts, chroot := connectstring.Split(connectstring.Normalize(address))
	if name, isService := resolver.ServiceName(hosts); isService {
		return EmptyInPath(name + chroot)
	}
	for server := range strings.SplitSeq(hosts, ",") {
		host, port, err := net.SplitHostPort(server)
		switch {
		case err != nil: // it has no port at all, or its parser reports the mistake
		case host == "":
			return Empty(fmt.Sprintf("a host in %q", address))
		case port == "":
			return Empty(fmt.Sprintf("a port in %q", address))
		}
	}
	return EmptyInPath(address)
}
