package server

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

const (
	cannotCreate = "this user cannot create the directory"
	createIt     = "create it, unless systemd does"
	makeWritable = "make it writable for the server's user"
)

// checkMachine checks valid settings against this machine. A mistake is a problem that keeps the server from starting,
// or its clients from connecting. A warning is a problem that may go away before the server starts. If the server
// replaces a ZooKeeper, ports in use are expected.
func (p *Plan) checkMachine(ctx context.Context, replaces bool) (mistakes, warnings config.Problems) {
	c, t := p.Config, p.Table
	add := func(all *config.Problems, value string, err error, fix string) {
		*all = append(*all, config.Problem{Value: value, What: err.Error(), Fix: fix})
	}
	o := p.baseNodeOptions(zerolog.Nop())
	files := &encryption.Keys{Config: c, Log: zerolog.Nop(), Strict: true}
	logins, loginsErr := nodeoptions.AuthOptions(c)
	if loginsErr == nil {
		loginsErr = checkKeytab(logins)
	}
	mistakes, warnings = encryption.TryHandshakes(ctx, p.Config, p.Table, p.advertisedHost())
	_, adminErr := files.LoadHTTPS(&c.AdminTLS)
	found, logErr := datadirs.LocateAndVerifyLog(p.dataDirSettings())
	for _, err := range []error{loginsErr, files.ConfigureNodeTLS(&o, t), adminErr, logErr, p.checkKeepsStoredProtections()} {
		if err != nil {
			add(&mistakes, "", err, "")
		}
	}
	dirs := []string{c.Data, c.DataLogDir}
	for _, warning := range slices.Concat(found.Caveats, found.Warnings) {
		warnings = append(warnings, config.Problem{What: warning})
	}
	log := cmp.Or(found.Target, filepath.Join(c.Data, "log"))
	for _, dir := range append(directoriesOf(c).Written(), log, filepath.Join(c.Data, "snap"), filepath.Dir(found.LockFile)) {
		if info, err := os.Stat(dir); dir != "." && err == nil && info.IsDir() && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	fileMistakes, fileWarnings := checkLogFiles(c)
	mistakes = append(mistakes, fileMistakes...)
	warnings = append(warnings, fileWarnings...)
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		_, statErr := os.Stat(dir)
		switch err := CheckWritable(dir); {
		case err == nil:
		case errors.Is(err, errBrokenLink):
			add(&mistakes, dir, err, "create or mount its target")
		case errors.Is(statErr, fs.ErrNotExist):
			add(&warnings, dir, errors.New(cannotCreate), createIt)
		default:
			add(&mistakes, dir, err, makeWritable)
		}
	}
	own := o.OwnMember()
	if host := peerListenHost(own); host != "" {
		if _, err := resolver.LookupHost(ctx, host); err != nil {
			add(&warnings, host, err, "the server waits until its own name has an address")
			own = engine.Member{}
		}
	}
	for _, address := range []string{own.ElectionAddress, own.LeaderAddress, o.ClientAddress, o.TLS.Address, o.HTTPAddress,
		o.HTTPS.Address, c.Admin.Address, c.AdminTLS.Address} {
		if address == "" {
			continue
		}
		switch err := checkPortFree(ctx, address); {
		case err == nil, replaces && errno.Is(err, syscall.EADDRINUSE):
		case errno.Is(err, syscall.EADDRINUSE) && isPortOfRunningServer(c.Data, address):
		case errno.Is(err, syscall.EADDRINUSE):
			add(&warnings, address, errors.New("the port is in use"), "if this server is not running, stop the program that uses it")
		default:
			add(&mistakes, address, errors.New(wording.Explain(p.explainUnavailableAddress(err))), "")
		}
	}
	return mistakes, warnings
}

// checkPortFree returns an error if this process cannot listen at an address.
func checkPortFree(ctx context.Context, address string) error {
	l, err := resolver.ListenContext(ctx, address)
	if err != nil {
		return err
	}
	return l.Close()
}

var errBrokenLink = errors.New("a symbolic link in this path leads nowhere")

// CheckWritable returns an error if a server cannot create files in a directory. If the directory does not exist, it checks
// instead whether the server could create it.
func CheckWritable(dir string) error {
	for {
		f, err := os.CreateTemp(dir, ".check-*")
		if err == nil {
			return errors.Join(f.Close(), os.Remove(f.Name()))
		}
		parent := filepath.Dir(dir)
		if _, statErr := os.Stat(dir); !errors.Is(statErr, fs.ErrNotExist) || parent == dir {
			return errors.Unwrap(err)
		}
		if _, err := os.Lstat(dir); err == nil {
			return errBrokenLink
		}
		dir = parent
	}
}
