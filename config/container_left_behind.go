package config

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// This file reports the data and the settings of a replaced image that the server would leave behind.

// ignoreData lists directories whose data must not keep a new server from starting. It is no switch, because it stays
// in the manifest, where a switch would also hide the next mistake.
const ignoreData = "ZABKEEPER_IGNORE_DATA"

const composePage = "docs/migrate/migrating-containers.md#compose"

// checkLeftBehind returns an error if a server without data of its own would miss ZooKeeper's. It warns of the rest.
func (ch *containerChoice) checkLeftBehind(l *layout) error {
	if ch.files.Root == nil {
		return nil
	}
	unread := ch.unreadSettings(l)
	l.Warnings = append(l.Warnings, unread...)
	if l.hasOwnData {
		return nil
	}
	others := slices.DeleteFunc(findZooKeeperFiles(ch.files.Root), func(f zooKeeperFiles) bool {
		return f.dir == l.data || f.dir == l.log || ch.ignoresDataIn(f.dir)
	})
	if l.hasAnyData {
		return ch.checkBothHalves(l, others)
	}
	if len(others) > 0 {
		return errors.Join(ch.refuseEmptyStart(l, others), unread.orNil()) // so that one edit brings both along
	}
	ch.warnOfEmptyStart(l)
	return nil
}

func (ch *containerChoice) ignoredDirectories() (dirs []string) {
	for dir := range strings.SplitSeq(ch.values[ignoreData], ",") {
		if dir != "" {
			dirs = append(dirs, path.Clean(strings.TrimSpace(dir)))
		}
	}
	return dirs
}

func (ch *containerChoice) ignoresDataIn(dir string) bool {
	return slices.Contains(ch.ignoredDirectories(), path.Clean(dir))
}

// settingToIgnore returns the assignment with which the server also ignores these directories.
func (ch *containerChoice) settingToIgnore(dirs ...string) string {
	return ignoreData + "=" + strings.Join(append(ch.ignoredDirectories(), dirs...), ",")
}

// settingsToUse returns the assignments with which the server reads ZooKeeper's snapshots and its log.
func (l *layout) settingsToUse(data, log string) string {
	switch {
	case l.hasZooCfg:
		return fmt.Sprintf("dataDir=%s and dataLogDir=%s in %s", data, log, l.Own)
	case l.image == confluentImage:
		return fmt.Sprintf("ZOOKEEPER_DATA_DIR=%s and ZOOKEEPER_DATA_LOG_DIR=%s", data, log)
	}
	return fmt.Sprintf("ZOO_DATA_DIR=%s and ZOO_DATA_LOG_DIR=%s", data, log)
}

// refuseEmptyStart says how to use the files that were found. It never guesses which of several belong together.
func (ch *containerChoice) refuseEmptyStart(l *layout, found []zooKeeperFiles) error {
	var dirs, snapshots, logs []string
	for _, f := range found {
		dirs = append(dirs, f.dir)
		if f.snapshots {
			snapshots = append(snapshots, f.dir)
		}
		if f.logs {
			logs = append(logs, f.dir)
		}
	}
	if len(snapshots) == 0 { // ZooKeeper 3.4 begins without one
		snapshots = logs
	}
	only := func(candidates []string) string {
		if len(candidates) != 1 {
			return "DIRECTORY"
		}
		return candidates[0]
	}
	advice := "set " + l.settingsToUse(only(snapshots), only(logs))
	if len(logs) == 0 {
		advice = "also mount the volume with its transaction log, and " + advice
	}
	return fmt.Errorf("ZooKeeper's data is in %s, but this server would start with an empty tree in %s; "+
		"to use that data, %s; to start empty, set %s",
		strings.Join(dirs, " and "), l.data, advice, ch.settingToIgnore(dirs...))
}

// checkBothHalves returns an error if the settings lead only to ZooKeeper's snapshots or only to its log, while a mount
// has just the other half. A snapshot alone may be that of an empty tree.
func (ch *containerChoice) checkBothHalves(l *layout, others []zooKeeperFiles) error {
	inData := zooKeeperFilesIn(ch.files.Root, l.data)
	inLog := inData
	if l.log != "" {
		inLog = zooKeeperFilesIn(ch.files.Root, l.log)
	}
	refuse := func(half, dir, settings string) error {
		return fmt.Errorf("the settings miss a part of ZooKeeper's data: %s in %s; to use it, set %s; "+
			"if it is outdated, set %s", half, dir, settings, ch.settingToIgnore(dir))
	}
	for _, other := range others {
		switch {
		case !other.snapshots && !inData.logs && !inLog.logs:
			return refuse("its log is", other.dir, l.settingsToUse(l.data, other.dir))
		case !other.logs && !inData.snapshots && !inLog.snapshots:
			return refuse("its snapshots are", other.dir, l.settingsToUse(other.dir, inLog.dir))
		}
	}
	return nil
}

// warnOfEmptyStart names the places where ZooKeeper's data may be, although the server cannot see it.
func (ch *containerChoice) warnOfEmptyStart(l *layout) {
	// A volume further up does not count, because the anonymous volumes of Confluent's image have covered it.
	e := containerEnvironment{values: ch.values}
	if e.hasAny(confluentOnly) && !ch.files.Mounted(confluentImage.data) {
		l.Warnings.add("", 0, confluentImage.data, "no volume is mounted here, and the server starts with an empty tree",
			"if Confluent's image ran before, its data is still in two anonymous volumes: see "+composePage)
	}
	for _, point := range mountPoints(ch.files.Root) {
		if _, err := firstEntries(ch.files.Root, point); errors.Is(err, fs.ErrPermission) {
			l.Warnings.add("", 0, point, "this mount cannot be read, and the server starts with an empty tree",
				"if it holds ZooKeeper's data, see "+composePage)
		}
	}
}

// unreadSettings reports a zoo.cfg in the place of Debezium's image or of wurstmeister's. If the server reads no
// zoo.cfg at all, it also reports any that is mounted.
func (ch *containerChoice) unreadSettings(l *layout) (unread Problems) {
	files := []string{"/zookeeper/conf/zoo.cfg"}
	inOpt, _ := fs.Glob(ch.files.Root, "opt/zookeeper*/conf/zoo.cfg") // the pattern is valid
	for _, file := range inOpt {
		files = append(files, "/"+file)
	}
	if !l.hasZooCfg {
		for _, point := range mountPoints(ch.files.Root) {
			files = append(files, path.Join(strings.TrimSuffix(point, "/zoo.cfg"), "zoo.cfg"))
		}
	}
	slices.Sort(files)
	for _, file := range slices.Compact(files) {
		if info, err := fs.Stat(ch.files.Root, belowRoot(file)); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := ch.files.Read(file) // one that cannot be read gets the warning, too
		isGenerated := path.Dir(file) == l.Data || bytes.HasPrefix(text, []byte(generatedNote))
		if isGenerated || bytes.Equal(text, l.settings) {
			continue
		}
		what := "the server does not read this file"
		if slices.ContainsFunc(parseProperties(text), func(p property) bool { return protectionOf(p) != "" }) {
			what += ", so its settings for logins or TLS do NOT apply"
		}
		unread.add(file, 0, "", what, "to use it, set ZOO_CONF_DIR="+path.Dir(file))
	}
	return unread
}
