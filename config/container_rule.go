package config

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// This file decides whether a container starts, once its image is chosen. The container_unused files
// only list what the operator has given and the server would not use. They refuse nothing, so that
// no case falls between two guards (design note "One rule decides whether a container starts").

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

// refuses is the rule.
//
// A move fences ZooKeeper's files within seconds, so a warning would come too late. A server with
// its own data has run like this before, and an upgrade must not stop it. A new server obeys its
// variables, but a file that happens to be mounted has never protected its tree.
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

// unused is something that the operator has given, and that the server would not use. Unless it is
// an unusedSetting, its Fix names the edit that uses it, and the edit that ignores it.
type unused struct {
	Problem
	kind  unusedKind
	cause error // nil unless a directory cannot be read
}

func (u unused) Error() string { return u.String() }
func (u unused) Unwrap() error { return u.cause }

type unusedList []unused

// add appends an entry. subject is a path, or a variable as in $ZOO_PORT.
func (list *unusedList) add(kind unusedKind, subject, what, fix string) {
	*list = append(*list, unused{kind: kind, Problem: Problem{File: subject, What: what, Fix: fix}})
}

// checkUnused applies the rule to everything that a layout leaves unused. A refusal includes the
// warnings, so that one edit can bring the data and the settings along.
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

// ignoreData lists the directories and files that must not keep a server from starting. It is no
// switch, because it stays in the manifest, where a switch would also hide the next mistake.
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
