package serve

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

// findZooCfg returns the file that ZooKeeper's script would use. dir is from --config or $ZOOCFGDIR, and file from the command
// line; both may be empty. Unless env is nil, it also sets the variables of that script, by which the server finds java.env.
func findZooCfg(dir, file string, env *cluster.Environment) (zoocfg string, err error) {
	if env != nil {
		zkscripts.SetVariables()
	}
	if env != nil && dir != "" {
		_ = os.Setenv("ZOOCFGDIR", dir) // the name is valid
	}
	if file != "" && filepath.Base(file) != file {
		if env != nil && dir == "" {
			err = useScriptsBesideLink(file, env.Stderr)
		}
		return file, err
	}
	if dir != "" {
		return fileIn(dir, file, env), nil
	}
	if beside := zkscripts.BesideLink(); beside != "" && hasSettings(beside, file) {
		return fileIn(beside, file, env), nil
	}
	here := filepath.Join("conf", cmp.Or(file, "zoo.cfg")) // only earlier versions of this program looked there
	for _, dir := range zkscripts.SystemDirectories {
		if !hasSettings(dir, file) {
			continue
		}
		zoocfg = fileIn(dir, file, env)
		if exists(here) && !sameFile("conf", dir) {
			return zoocfg, fmt.Errorf("both %s and %s exist; name the directory with --config", here, zoocfg)
		}
		return zoocfg, nil
	}
	if exists(here) {
		return here, nil
	}
	return filepath.Join("/etc/zookeeper", cmp.Or(file, "zoo.cfg")), nil
}

// hasSettings reports whether a directory is that of an installation. If it is, a wrong ZOOCFG must not lead to another one.
func hasSettings(dir, file string) bool {
	return exists(filepath.Join(dir, cmp.Or(file, "zoo.cfg"))) || exists(fileIn(dir, file, nil))
}

// checkWorkingDirectory returns an error if a server would start without its data, because an earlier version has preferred conf in
// the working directory to zoocfg. A directory with a link of its own is another installation.
func checkWorkingDirectory(zoocfg, file string) error {
	here := filepath.Join("conf", cmp.Or(file, "zoo.cfg"))
	if file != "" && filepath.Base(file) != file {
		return nil
	}
	if !exists(here) || sameFile("conf", filepath.Dir(zoocfg)) || exists(filepath.Join("bin", "zkServer.sh")) {
		return nil
	}
	if hasOwnData(here) && !hasOwnData(zoocfg) {
		return fmt.Errorf("this link belongs to %s, but it is %s in the working directory whose server has data; name the directory with --config",
			zoocfg, here)
	}
	return nil
}

// hasOwnData reports whether this program has data in the dataDir of a zoo.cfg.
func hasOwnData(zoocfg string) bool {
	p, err := server.Resolve(server.Flags{ZooCfg: zoocfg})
	if err != nil {
		return false
	}
	own, _, _ := server.HoldsData(p.Config.Data)
	return own
}

// fileIn returns the file with the settings in a directory: the one that the command line names, $ZOOCFG, or zoo.cfg. Unless env is
// nil, it warns of a variable that it cannot obey.
func fileIn(dir, file string, env *cluster.Environment) string {
	usual := filepath.Join(dir, cmp.Or(file, "zoo.cfg"))
	if file != "" {
		return usual
	}
	named, _ := config.StartScriptVariable(usual, "ZOOCFG") // the server reports what is wrong with the files
	if named == "" {
		return usual
	}
	ignore := func(why string) string {
		if env != nil {
			_, _ = fmt.Fprintf(env.Stderr, "warning: ZOOCFG names %s, %s; using %s\n", named, why, usual)
		}
		return usual
	}
	if filepath.IsAbs(named) && !sameFile(filepath.Dir(named), dir) {
		return ignore("which is not in " + dir)
	}
	if !filepath.IsAbs(named) {
		named = filepath.Join(dir, named)
	}
	if !leavesDataBehind(named, usual) {
		return named
	}
	if os.Getenv("ZOOCFG") == "" {
		return ignore("but an earlier version has ignored that, and has the server's data where zoo.cfg says")
	}
	// A variable in the environment is the usual way to a second server, which begins without data.
	if env != nil {
		_, _ = fmt.Fprintf(env.Stderr, "warning: ZOOCFG names %s, whose server has no data yet, but that of %s has; "+
			"versions up to 0.4.0 ignored ZOOCFG, so unset it unless this is a second server\n", named, usual)
	}
	return named
}

// leavesDataBehind reports whether a server would lose sight of its data if it used the file named instead of usual.
func leavesDataBehind(named, usual string) bool {
	if sameFile(named, usual) || !hasOwnData(usual) {
		return false
	}
	p, err := server.Resolve(server.Flags{ZooCfg: named})
	if err != nil {
		return !exists(named) // the server reports other mistakes
	}
	own, _, _ := server.HoldsData(p.Config.Data)
	return !own
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
