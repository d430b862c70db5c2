package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/server/internal/jvm"
)

// predictLaunch returns how the server of a zoo.cfg would be started. zabkeeper can be installed as a link named
// zkServer.sh. The check assumes that this link starts the server if $ZOOBINDIR names the link's directory, or if the
// link is in ../bin as seen from the zoo.cfg. If neither holds, it assumes 'zabkeeper serve', which does not run
// ZooKeeper's shell files, such as zkEnv.sh. In that case predictLaunch returns an error if those files require a login
// or a certificate that 'zabkeeper serve' would not require.
func predictLaunch(ctx context.Context, zoocfg string, stderr io.Writer) (launch config.Launch, warnings config.Problems, err error) {
	zoocfg, _ = filepath.Abs(zoocfg) // a relative path would be looked up in the installation's directory
	bin := os.Getenv("ZOOBINDIR")
	byLink := bin != ""
	// A user other than root who names an installation is assumed to trust its shell files.
	guarded := !byLink || os.Geteuid() == 0
	if !byLink {
		bin = filepath.Join(filepath.Dir(zoocfg), "..", "bin")
		byLink = zkscripts.Installation{Bin: bin}.HasLink()
	}
	inv := &invocation{installation: zkscripts.Installation{Bin: bin}, command: "start", dir: os.Getenv("ZOOCFGDIR"), file: zoocfg,
		guarded: guarded, stderr: stderr}
	if !byLink && inv.installation.ZkEnv() == "" {
		return launch, nil, nil
	}
	s, err := inv.startupForCheck(ctx, zoocfg)
	if errors.Is(err, zkscripts.ErrOtherUser) {
		warnings = config.Problems{{What: fmt.Sprintf("%v, so the shell files were only read, and zkServer.sh may find other settings", err),
			Fix: "check again as the owner of the files, or as the server's user with ZOOBINDIR set to the directory of the link"}}
		s, err = (&envLoader{invocation: inv}).findStartup()
	}
	if byLink && err == nil {
		err = inv.checkStartWithoutFileArgument(ctx)
	}
	if byLink {
		for _, w := range s.warnings {
			warnings = append(warnings, config.Problem{What: w})
		}
		return s.launch, warnings, err
	}
	served := Startup{zoocfg: zoocfg}
	if _, loginErr := served.requiredLogins(); err != nil || loginErr != nil {
		return launch, warnings, nil //nolint:nilerr // 'serve' does not run the files, and the check reports its own mistakes
	}
	if err := checkNotLessStrict(s, served); err != nil {
		return launch, warnings, config.Problems{{File: inv.installation.ZkEnv(), What: err.Error() + ", and 'zabkeeper serve' does not run this file",
			Fix: "move the option to java.env, or start the server with the link zkServer.sh and set ZOOBINDIR for this check"}}
	}
	return launch, warnings, nil
}

// startupForCheck is like inv.startup, but for 'config check'. Before it runs the shell files, it checks who owns the
// data directory. If another user owns it, that user might also control the programs that those files call.
func (inv *invocation) startupForCheck(ctx context.Context, zoocfg string) (Startup, error) {
	if dir, err := config.DataDirectory(zoocfg); err == nil && inv.installation.HasShellFiles(inv.dir, filepath.Dir(zoocfg)) {
		if err := (&zkscripts.Sourcing{Guarded: inv.guarded}).CheckOwner(dir); err != nil {
			return Startup{}, err
		}
	}
	return inv.resolveStartup(ctx)
}

// checkStartWithoutFileArgument returns the refusal that the server of inv.file gets from a plain 'zkServer.sh start', where
// the shell files choose the zoo.cfg, if that start would leave data behind. In a check, ZOOCFGDIR stands for --config.
func (inv *invocation) checkStartWithoutFileArgument(ctx context.Context) error {
	unnamed := *inv
	unnamed.file = ""
	unnamed.stderr = io.Discard                                 // the user has seen what the shell files print
	read, _ := (&envLoader{invocation: &unnamed}).findStartup() // even with an error, the result names the most likely file
	if !hasZabkeeperData(read.zoocfg) {
		if inv.dir == "" && sameFile(inv.file, read.zoocfg) {
			return checkNoDataInImageDirectory(read.zoocfg)
		}
		return nil
	}
	_, err := unnamed.startupForCheck(ctx, read.zoocfg)
	left, ok := errors.AsType[*dataLeftBehindError](err)
	if !ok || !sameFile(inv.file, left.chosen) && !sameFile(inv.file, left.withData) {
		return nil
	}
	if inv.dir != "" && !sameFile(filepath.Dir(left.chosen), filepath.Dir(left.withData)) { // --config settles that
		return nil
	}
	return fmt.Errorf("'zkServer.sh start' would refuse: %w", left)
}

// Findings are the results of a check, except for the mistakes.
type Findings struct {
	Table     *config.Table
	Summary   string
	Warnings  config.Problems
	Start     *server.StartSummary // only for a valid zoo.cfg of this machine
	ZooKeeper *jvm.Process         // nil if none runs with that zoo.cfg
}

// Check is server.Check for a server that may be started by the link zkServer.sh, or that may replace a running
// ZooKeeper.
func Check(ctx context.Context, f server.Flags, o server.CheckOptions, stderr io.Writer) (Findings, error) {
	var found Findings
	var unmet config.Problems
	var err error
	// Skip this with --staged, because a shell would run the files that are installed on this machine, and not the
	// staged ones.
	if f.ZooCfg != "" && !o.TextOnly && o.Staged == nil {
		if o.Launch, found.Warnings, err = predictLaunch(ctx, f.ZooCfg, stderr); err != nil {
			return found, err
		}
		found.ZooKeeper = jvm.FindZooKeeper(f.ZooCfg)
		if found.ZooKeeper != nil {
			checked := Startup{zoocfg: f.ZooCfg, launch: o.Launch}
			found.Warnings = append(found.Warnings, warnOfLostJVMSettings(checked, found.ZooKeeper)...)
			unmet = unsupportedJavaOptions(checked, found.ZooKeeper)
			found.Warnings = slices.DeleteFunc(found.Warnings, func(w config.Problem) bool { // they advise copying the option
				return slices.ContainsFunc(unmet, func(u config.Problem) bool { return u.Value == w.Value })
			})
			o.ZooKeeperCharset = found.ZooKeeper.Charset
		}
		if p, err := (server.Origin{Launch: o.Launch}).Resolve(f); err == nil { // Check reports the error
			found.Start = new(p.SummarizeStart())
		}
	}
	var warnings config.Problems
	found.Table, found.Summary, warnings, err = server.Check(ctx, f, o)
	found.Warnings = append(found.Warnings, warnings...)
	if len(unmet) > 0 {
		err = slices.Concat(server.ProblemsIn(err), unmet)
	}
	mistakes, _ := errors.AsType[config.Problems](err)
	for _, problems := range []config.Problems{found.Warnings, mistakes} {
		for i := range problems {
			problems[i].File = o.Staged.Path(problems[i].File) // the file that the user must edit
		}
	}
	if err == nil {
		found.Warnings = append(found.Warnings, unreadFileWarnings(o.Staged)...)
	}
	return found, err
}

// unreadFileWarnings warns of staged files that the check has not read. The folder may be nil.
func unreadFileWarnings(staged *staging.Folder) config.Problems {
	if folder := staged.Unused(); folder != "" {
		return config.Problems{{
			File: folder,
			What: "the check has read no file of this folder",
			Fix:  "give the new files the names that they will have once they are installed",
		}}
	}
	var warnings config.Problems
	for _, file := range staged.Strays() {
		warnings = append(warnings, config.Problem{
			File: file,
			What: "the settings do not use this new file",
			Fix:  "if they should, correct its name",
		})
	}
	return warnings
}
