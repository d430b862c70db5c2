// Package config reads the files that operators write: the node table, the settings in
// TOML, and ZooKeeper's zoo.cfg.
//
// Every reader reports all mistakes at once, as Problems with file, line, value and fix.
// Something that works but looks wrong is a warning, not a mistake.
//
// A value in a zoo.cfg can be taken at face value, or parsed exactly as ZooKeeper's source does, where skipACL=true means "no", for
// example. Three rules choose between the two readings (design note "The safer reading of a setting wins"):
//
//  1. A line that one reading obeys, and the other ignores or refuses, is obeyed, with a warning.
//  2. If the line decides who gets access, the reading that gives less wins.
//  3. If the readings give different numbers, as for 010 or autopurge.snapRetainCount=1,
//     ZooKeeper's number applies, with a warning.
//
// Apart from these rules, a single server ignores localSessionsEnabled, because obeying that setting would make it
// refuse ephemeral znodes.
package config
