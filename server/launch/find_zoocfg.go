package launch

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

// findStartup returns a startup with the zoo.cfg that ZooKeeper's script would use.
func (r *envLoader) findStartup() (Startup, error) {
	named := r.file != "" && filepath.Base(r.file) != r.file
	switch {
	case named && r.dir == "":
		return r.startupForFile(r.file)
	case named:
		return r.sourceEnvFilesIn(Startup{zoocfg: r.file}, r.dir, fixedDirectory)
	case r.dir != "":
		return r.startupForDir(r.dir, fixedDirectory)
	}
	if installDir := r.installation.Settings(); installDir != "" && r.hasZooCfg(installDir) {
		return r.startupForDir(installDir, defaultDirectory)
	}
	inWorkingDir := filepath.Join("conf", cmp.Or(r.file, "zoo.cfg")) // only earlier versions of this program looked there
	for _, dir := range zkscripts.SystemDirectories {
		if !r.hasZooCfg(dir) {
			continue
		}
		s, err := r.startupForDir(dir, defaultDirectory)
		if err == nil && ospath.Exists(inWorkingDir) && !sameFile("conf", dir) {
			err = fmt.Errorf("both %s and %s exist; name the directory with --config", inWorkingDir, s.zoocfg)
		}
		return s, err
	}
	if ospath.Exists(inWorkingDir) {
		return r.withEnvFileDir(Startup{zoocfg: inWorkingDir}, "conf"), nil
	}
	return r.startupForDir("/etc/zookeeper", defaultDirectory)
}

// hasZooCfg reports whether dir holds the settings of a ZooKeeper installation. If it does, the search ends there, so
// that a wrong ZOOCFG cannot lead to another installation.
func (r *envLoader) hasZooCfg(dir string) bool {
	if ospath.Exists(filepath.Join(dir, cmp.Or(r.file, "zoo.cfg"))) {
		return true
	}
	s, _ := r.startupForDir(dir, defaultDirectory) // the caller gets the error again
	return ospath.Exists(s.zoocfg)
}

// checkNoDataInWorkingDirConf returns an error if a server would start without its data. If the working directory had a
// conf/zoo.cfg, earlier versions used that file instead of the one in the argument 'zoocfg'. So the data may be in the
// dataDir that conf/zoo.cfg names. A working directory with its own bin/zkServer.sh is a separate installation, and is
// not checked.
func checkNoDataInWorkingDirConf(zoocfg, file string) error {
	inWorkingDir := filepath.Join("conf", cmp.Or(file, "zoo.cfg"))
	if file != "" && filepath.Base(file) != file {
		return nil
	}
	if !ospath.Exists(inWorkingDir) || sameFile("conf", filepath.Dir(zoocfg)) || ospath.Exists(filepath.Join("bin", "zkServer.sh")) {
		return nil
	}
	if hasZabkeeperData(inWorkingDir) && !hasZabkeeperData(zoocfg) {
		return fmt.Errorf("this link belongs to %s, but it is %s in the working directory whose server has data; name the directory with --config",
			zoocfg, inWorkingDir)
	}
	return nil
}

// hasZabkeeperData reports whether this program has data in the dataDir of a zoo.cfg.
func hasZabkeeperData(zoocfg string) bool {
	dir, err := config.DataDirectory(zoocfg)
	if err != nil {
		return false
	}
	own, _, _ := server.DetectDataKinds(dir)
	return own
}

// startupForDir returns a startup for the settings in a directory. The settings are in the file that the command line names,
// or else in $ZOOCFG, or else in zoo.cfg. Unless dirIsFixed is set, zkEnv.sh may choose another directory.
func (r *envLoader) startupForDir(dir string, dirIsFixed bool) (Startup, error) {
	s, err := r.sourceEnvFilesIn(Startup{zoocfg: filepath.Join(dir, cmp.Or(r.file, "zoo.cfg"))}, dir, dirIsFixed)
	if err != nil {
		return s, err
	}
	if chosen := s.launch.Variables["ZOOCFGDIR"]; chosen != "" && !sameFile(chosen, dir) {
		if !ospath.Exists(filepath.Join(chosen, cmp.Or(r.file, "zoo.cfg"))) && !ospath.Exists(s.launch.Variables["ZOOCFG"]) && !dirIsFixed {
			return r.startupForDir(dir, fixedDirectory)
		}
		dir = chosen
		s.zoocfg = filepath.Join(dir, cmp.Or(r.file, "zoo.cfg"))
	}
	named, _ := s.launch.Variable(s.zoocfg, "ZOOCFG") // the server reports what is wrong with the files
	if given := os.Getenv("ZOOCFG"); filepath.IsAbs(given) && strings.HasSuffix(named, given) {
		// zkEnv.sh has put the directory in front of the absolute path, so go back to the path as it was given.
		named = given
	}
	if r.file != "" || named == "" {
		return s, nil
	}
	return r.applyZOOCFGVariable(s, dir, named)
}

// applyZOOCFGVariable replaces the zoo.cfg of a startup with the file that ZOOCFG names. It refuses if the server would then no longer
// find its data.
func (r *envLoader) applyZOOCFGVariable(s Startup, dir, named string) (Startup, error) {
	defaultFile := s.zoocfg
	if !filepath.IsAbs(named) && !sameFile(filepath.Dir(named), dir) {
		named = filepath.Join(dir, named)
	} else if !sameFile(filepath.Dir(named), dir) {
		return s.withWarning("ZOOCFG names %s, which is not in %s; using %s", named, dir, defaultFile), nil
	}
	if sameFile(named, defaultFile) {
		return s, nil
	}
	if !leavesDataBehind(named, defaultFile) {
		s.zoocfg = named
		return s, nil
	}
	if os.Getenv("ZOOCFG") == "" {
		return s, &dataLeftBehindError{by: "ZOOCFG", chosen: named, withData: defaultFile,
			fix: "remove ZOOCFG from the shell files, or copy the dataDir of zoo.cfg into " + filepath.Base(named)}
	}
	// Setting ZOOCFG in the environment is the usual way to run a second server beside a running one. Such a second
	// server has no data at first, so follow ZOOCFG here.
	s.zoocfg = named
	ambiguity := fmt.Sprintf("ZOOCFG names %s, whose server has no data yet, but that of %s has; an earlier version may have ignored ZOOCFG", named, defaultFile)
	if data, _ := config.DataDirectory(defaultFile); r.isStartCommand() && processFromPIDFile(filepath.Join(data, "lock")) == nil {
		return s, fmt.Errorf("%s, so unset it; to start a second server while the first is stopped, write 'zkServer.sh %s %s'",
			ambiguity, r.command, filepath.Base(named))
	}
	return s.withWarning("%s, so unset it unless this is a second server", ambiguity), nil
}

// leavesDataBehind reports whether a server would no longer find its data if it used the first zoo.cfg instead of the
// second.
func leavesDataBehind(named, defaultFile string) bool {
	return hasZabkeeperData(defaultFile) && !hasZabkeeperData(named)
}

// samePath is like sameFile, but also works for files that do not exist.
func samePath(a, b string) bool { return filepath.Clean(a) == filepath.Clean(b) || sameFile(a, b) }

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
