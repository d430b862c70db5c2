// Package wording prepares text for people. It has the phrases that messages of commands and of servers share, and guesses the
// intended word for a mistyped one. It also makes text safe to show: its author can neither control the reader's terminal nor add
// lines that seem to come from somewhere else.
package wording

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// Plural returns a count of things, such as "1 node" or "2 nodes".
func Plural(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

// Explain returns the text of err. Some errors from the system or from a server tell users too little, so it rewords
// those and adds advice.
func Explain(err error) string {
	if text := explainLogin(err); text != "" {
		return text
	}
	var op *net.OpError
	if errno.Is(err, syscall.EADDRINUSE) && errors.As(err, &op) && op.Addr != nil {
		return fmt.Sprintf("cannot listen on %s: the port is in use, perhaps by a ZooKeeper; "+
			"stop that program or choose another address", op.Addr)
	}
	if errno.Is(err, syscall.EADDRNOTAVAIL) && errors.As(err, &op) && op.Addr != nil {
		return notThisMachine(op.Addr)
	}
	if errno.Is(err, syscall.EACCES) && errors.As(err, &op) && op.Op == "listen" && op.Addr != nil {
		if runtime.GOOS == "windows" {
			return fmt.Sprintf("cannot listen on %s: Windows or another program has reserved the port; "+
				"choose one that 'netsh interface ipv4 show excludedportrange protocol=tcp' does not list", op.Addr)
		}
		return fmt.Sprintf("cannot listen on %s: this user may not open ports below 1024; choose a higher one, or give the program "+
			"CAP_NET_BIND_SERVICE (in a unit file: AmbientCapabilities)", op.Addr)
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok && errors.As(err, &op) && op.Op == "listen" {
		return fmt.Sprintf("cannot listen on %s: this machine cannot find the address of that name; correct it, or add it to /etc/hosts", name.Name)
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		if text := explainFile(err, file); text != "" {
			return text
		}
	}
	if program, ok := errors.AsType[*exec.Error](err); ok {
		return program.Name + ": " + program.Err.Error()
	}
	return err.Error()
}

// explainFile explains errors of the system about a file, or returns "".
func explainFile(err error, file *fs.PathError) string {
	switch {
	// Go calls standard output /dev/stdout even if it is redirected, so the path says nothing about the disk.
	case file.Path == "/dev/stdout":
		return ""
	case errno.IsDiskFull(err) && file.Op == "preallocate":
		return fmt.Sprintf("the disk of %s has no space for the next part of the log, which takes segment_bytes (64 MiB by default); "+
			"free some space and try again", filepath.Dir(file.Path))
	case errno.IsDiskFull(err):
		return fmt.Sprintf("the disk of %s is full; free some space and try again", filepath.Dir(file.Path))
	case errno.Is(err, syscall.EROFS):
		return fmt.Sprintf("the file system of %s is read-only. Linux makes it so after an error of the disk, which dmesg shows; "+
			"repair it and mount it for writing, or choose another directory", filepath.Dir(file.Path))
	case errors.Is(err, syscall.ENOLCK):
		return fmt.Sprintf("the file system of %s has no locks, which keep two servers from using one directory; use a local disk, or mount "+
			"NFS with its lock service", filepath.Dir(file.Path))
	case errno.NotADirectory(err):
		return fmt.Sprintf("%s cannot be opened, because there is a file where a directory must be; move it aside, or choose another directory",
			file.Path)
	}
	return ""
}

// ListenOnAll names the setting for a server that others reach at an address which is not on its own interfaces, as
// with NAT.
const ListenOnAll = "listen_on_all, in zoo.cfg quorumListenOnAllIPs=true"

// notThisMachine explains that a server cannot listen on an address.
func notThisMachine(address net.Addr) string {
	return fmt.Sprintf("cannot listen on %s: this machine does not have that address; correct the number of this server, "+
		"or, if others reach the machine there through NAT, set %s", address, ListenOnAll)
}
