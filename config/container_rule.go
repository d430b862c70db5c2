package config

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// This file decides whether a container starts, once its image is chosen. The files container_unused_*.go only list the
// data, variables and files that the operator has provided and the server would not use. They never refuse a start
// themselves. That decision is made here alone, so that no case is missed between two separate checks
// (design note "One rule decides whether a container starts").

// contents says whose data the server's directories hold.
type contents int

const (
	holdsNothing contents = iota
	holdsZooKeepersData
	holdsOwnData
)

// unusedKind says what is at stake if the server starts without something.
type unusedKind int

const (
	unusedData               unusedKind = iota
	unusedProtectionVariable            // it asks for logins or TLS
	unusedProtectionFile                // it turns on logins or TLS, in a file that the server does not read
	unusedSetting
)

// refuses reports whether an unused item of this kind prevents the start, given whose data the directories hold.
//
// With ZooKeeper's data, unused data or protection is an error. The server takes over within seconds, and then marks
// ZooKeeper's files so that ZooKeeper cannot use them, so a warning would come too late.
//
// With no data, unused data or an unused variable for logins or TLS is an error. An unread file is not, because a file
// that merely happens to be mounted has never protected this server's tree.
//
// With zabkeeper's own data, nothing is an error: the server has run like this before, and an upgrade must not stop it.
func refuses(held contents, kind unusedKind) bool {
	switch held {
	case holdsZooKeepersData:
		return kind != unusedSetting
	case holdsNothing:
		return kind == unusedData || kind == unusedProtectionVariable
	default:
		return false
	}
}

// unused is something that the operator has given, and that the server would not use. Unless it is an unusedSetting,
// its Fix tells the operator both how to make the server use it, and how to make the server ignore it.
type unused struct {
	Problem
	kind  unusedKind
	cause error // nil unless a directory cannot be read
}

func (u unused) Error() string { return u.String() }
func (u unused) Unwrap() error { return u.cause }

type unusedList []unused

// add appends an entry. Its subject is a path, or a variable as in $ZOO_PORT.
func (list *unusedList) add(kind unusedKind, subject, what, fix string) {
	*list = append(*list, unused{kind: kind, File: subject, What: what, Fix: fix})
}

// checkUnused calls the function refuses for everything that layout l leaves unused, and turns each item into an error
// or a warning. The error also includes the warnings, so that the operator can fix the data and the settings in one
// edit.
func (ch *containerChoice) checkUnused(l *layout) error {
	inForce := ch.inForce(l)
	var lines []error
	for _, u := range slices.Concat(ch.unusedData(l), ch.unusedVariables(l, inForce), ch.unusedFiles(l, inForce)) {
		if refuses(l.contents(), u.kind) {
			lines = append(lines, u)
		} else {
			l.Warnings = append(l.Warnings, u.Problem)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	for _, w := range l.Warnings {
		lines = append(lines, fmt.Errorf("warning: %s", w))
	}
	return errors.Join(lines...)
}

func (l *layout) contents() contents {
	switch {
	case l.hasOwnData:
		return holdsOwnData
	case l.hasAnyData:
		return holdsZooKeepersData
	}
	return holdsNothing
}

// ignoreData is the variable that lists directories and files which must not keep the server from starting. It takes
// paths rather than being an on/off switch, because operators leave the variable in their manifests, and a switch would
// then also hide any later mistake.
const ignoreData = "ZABKEEPER_IGNORE_DATA"

func (ch *containerChoice) ignoredPaths() (paths []string) {
	for name := range strings.SplitSeq(ch.values[ignoreData], ",") {
		if name != "" {
			paths = append(paths, path.Clean(strings.TrimSpace(name)))
		}
	}
	return paths
}

func (ch *containerChoice) ignores(name string) bool {
	return slices.Contains(ch.ignoredPaths(), path.Clean(name))
}

// settingToIgnore returns the assignment with which the server also ignores these paths.
func (ch *containerChoice) settingToIgnore(paths ...string) string {
	return ignoreData + "=" + strings.Join(append(ch.ignoredPaths(), paths...), ",")
}
