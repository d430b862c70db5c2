package defaultacl

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// An import or a copy appends an entry to the ACL of a parent while it creates the children.
const (
	// TemporaryPerms are the permissions of that entry: what a client needs to create a znode's
	// children, raise its counter, and then set its final ACL.
	TemporaryPerms = wire.PermCreate | wire.PermDelete | wire.PermRead | wire.PermAdmin
	// TemporaryUser is the digest user of that entry if the client has no login. If a killed command
	// leaves the entry behind, the name tells people where it comes from.
	TemporaryUser = "zabkeeper-temporary"
)

// HiddenDigest ends the ID of a digest entry whose hash the server does not show.
const HiddenDigest = ":x"

// EveryonesPerms returns what an ACL allows without a login, and from any address.
func EveryonesPerms(acl []wire.ACL) (perms wire.Perms) {
	for _, entry := range acl {
		anyAddress := entry.ID.Scheme == "ip" && strings.HasSuffix(entry.ID.ID, "/0")
		if entry.ID.Scheme == "world" || anyAddress {
			perms |= entry.Perms
		}
	}
	return perms
}

// HidesDigests reports whether the server has replaced the hashes in an ACL by x. A stored hash
// could also be x, so it checks two more signs: servers hide either all digests or none, and hide
// none if everyone has ADMIN.
func HidesDigests(acl []wire.ACL) (hidden bool) {
	for _, entry := range acl {
		if entry.ID.Scheme != "digest" {
			continue
		}
		if !strings.HasSuffix(entry.ID.ID, HiddenDigest) {
			return false
		}
		hidden = true
	}
	return hidden && EveryonesPerms(acl)&wire.PermAdmin == 0
}

// hashLengths are the bytes of SHA-1, SHA-2 and SHA-3, all of which a ZooKeeper server can use.
var hashLengths = []int{20, 28, 32, 48, 64}

// LacksHash reports whether an entry with the scheme "digest" has something other than a password's
// hash after the user name. A long password of letters and digits is valid base64, too.
func LacksHash(entry wire.ACL) bool {
	_, hash, _ := strings.Cut(entry.ID.ID, ":")
	decoded, err := base64.StdEncoding.DecodeString(hash)
	isHex := strings.Trim(hash, "0123456789abcdef") == ""
	return entry.ID.Scheme == "digest" && (err != nil || isHex || !slices.Contains(hashLengths, len(decoded)))
}

// lasting returns the entries of a znode's ACL that its children get.
func lasting(acl []wire.ACL, stat wire.Stat) []wire.ACL {
	acl = withoutRepeats(acl)
	// A temporary entry is as old as its znode, and its removal raises the ACL's version.
	if stat.Aversion == 0 {
		acl = withoutImportersLogins(acl)
	}
	others := slices.DeleteFunc(slices.Clone(acl), func(entry wire.ACL) bool {
		return entry.ID.Scheme == "digest" && strings.HasPrefix(entry.ID.ID, TemporaryUser+":")
	})
	if len(others) == 0 { // an empty list would mean an open znode
		return acl
	}
	return others
}

// withoutRepeats drops the entries that grant nothing beyond earlier ones. Recipes mark the paths
// that they may delete with such an entry.
func withoutRepeats(acl []wire.ACL) (kept []wire.ACL) {
	granted := map[wire.ID]wire.Perms{}
	for _, entry := range acl {
		if perms, seen := granted[entry.ID]; !seen || !has(perms, entry.Perms) {
			kept = append(kept, entry)
		}
		granted[entry.ID] |= entry.Perms
	}
	return kept
}

// withoutImportersLogins drops the last entries if they look like those that an import adds for its
// logins. It adds none to an ACL that lets everyone create and delete children.
func withoutImportersLogins(acl []wire.ACL) []wire.ACL {
	end := len(acl)
	for end > 0 && acl[end-1].Perms == TemporaryPerms && acl[end-1].ID.Scheme != "ip" {
		end--
	}
	if end == 0 || has(EveryonesPerms(acl[:end]), wire.PermCreate|wire.PermDelete) {
		return acl
	}
	return acl[:end]
}

// givesEveryCreator reports whether each identity that may create children also has these permissions.
func givesEveryCreator(acl []wire.ACL, need wire.Perms) bool {
	granted := map[wire.ID]wire.Perms{}
	for _, entry := range acl {
		granted[entry.ID] |= entry.Perms
	}
	everyones := EveryonesPerms(acl)
	for _, perms := range granted {
		if has(perms, wire.PermCreate) && !has(perms|everyones, need) {
			return false
		}
	}
	return true
}

func has(perms, need wire.Perms) bool { return perms&need == need }
