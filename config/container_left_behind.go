package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// This file reports the data of a replaced image that the server would leave behind.

// ignoreData lists directories whose data must not keep a new server from starting. It is no switch, because it stays
// in the manifest, where a switch would also hide the next mistake.
const ignoreData = "ZABKEEPER_IGNORE_DATA"

const composePage = "docs/migrate/migrating-containers.md#compose"

// checkLeftBehind returns an error if a server without data of its own would miss ZooKeeper's. It warns of the rest.
func (ch *containerChoice) checkLeftBehind(l *layout) error {
	if ch.files.Root == nil {
		return nil
	}
	unread := ch.unreadZooCfgs(l)
	l.Warnings = slices.Concat(l.Warnings, unread, ch.unreadProtections(l), ch.unreadZkEnvs(l), ch.unreadServerCount(l))
	if l.hasOwnData {
		ch.warnOfUnusedData(l)
		return nil
	}
	others := ch.otherZooKeeperFiles(l)
	if l.hasAnyData {
		return ch.checkBothHalves(l, others)
	}
	if len(others) > 0 {
		return ch.refuseEmptyStart(l, others, unread)
	}
	ch.warnOfEmptyStart(l)
	return nil
}

// otherZooKeeperFiles returns ZooKeeper's files in the mounts, except those that the server uses or must ignore.
func (ch *containerChoice) otherZooKeeperFiles(l *layout) []zooKeeperFiles {
	return slices.DeleteFunc(findZooKeeperFiles(ch.files.Root), func(f zooKeeperFiles) bool {
		return f.dir == l.data || f.dir == l.log || ch.ignoresDataIn(f.dir)
	})
}

// warnOfUnusedData is for a server with data of its own, which a release before 0.11.0 may have started empty.
func (ch *containerChoice) warnOfUnusedData(l *layout) {
	if replaced := zooKeeperFilesIn(ch.files.Root, l.data); replaced.snapshots || replaced.logs {
		return
	}
	var dirs []string
	for _, f := range ch.otherZooKeeperFiles(l) {
		dirs = append(dirs, f.dir)
	}
	if len(dirs) > 0 {
		l.Warnings.add("", 0, strings.Join(dirs, " and "),
			"ZooKeeper's data is here, but this server uses its own in "+l.data,
			"if znodes are missing, see 'zabkeeper help import'; otherwise set "+ch.settingToIgnore(dirs...))
	}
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
	case l.hasZooCfg && l.image == officialImage:
		return fmt.Sprintf("dataDir=%s and dataLogDir=%s in %s, as well as %s",
			data, log, l.Own, directoryVariables(data, log))
	case l.hasZooCfg:
		return fmt.Sprintf("dataDir=%s and dataLogDir=%s in %s", data, log, l.Own)
	case l.image == confluentImage:
		return fmt.Sprintf("ZOOKEEPER_DATA_DIR=%s and ZOOKEEPER_DATA_LOG_DIR=%s", data, log)
	}
	return directoryVariables(data, log)
}

// directoryVariables returns the official image's assignments for both directories. They are needed even beside a
// zoo.cfg, because only the directories that they name are given to the server's user.
func directoryVariables(data, log string) string {
	return fmt.Sprintf("ZOO_DATA_DIR=%s and ZOO_DATA_LOG_DIR=%s", data, log)
}

// refuseEmptyStart says how to use the files that were found. It never guesses which of several belong together.
// It includes each unread zoo.cfg, so that one edit brings the data and the settings along.
func (ch *containerChoice) refuseEmptyStart(l *layout, found []zooKeeperFiles, unread Problems) error {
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
	needsConfDir := slices.ContainsFunc(unread, func(p Problem) bool { return path.Base(p.File) == "zoo.cfg" })
	if needsConfDir && !l.hasZooCfg { // with ZOO_CONF_DIR, only the official image's variables apply
		advice = "set " + directoryVariables(only(snapshots), only(logs))
	}
	if len(logs) == 0 {
		advice = "also mount the volume with its transaction log, and " + advice
	}
	refusal := fmt.Errorf("ZooKeeper's data is in %s, but this server would start with an empty tree in %s; "+
		"to use that data, %s; to start empty, set %s",
		strings.Join(dirs, " and "), l.data, advice, ch.settingToIgnore(dirs...))
	return errors.Join(refusal, unread.orNil())
}

// checkBothHalves returns an error if the settings lead only to ZooKeeper's snapshots or only to its log, while a mount
// has just the other half. A snapshot alone may be that of an empty tree, and a log alone may end before the
// newest snapshot.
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
