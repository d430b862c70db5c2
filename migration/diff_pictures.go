package migration

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/client/subtree"
)

// DescribePair returns how a znode differs between two pictures with these names. Its field What is "" if it does not.
func DescribePair(pair subtree.Pair, first, second string) Difference {
	found := Difference{Path: pair.Path}
	switch {
	case pair.A == nil:
		found.What, found.B = "only in "+second, pair.B.Data
	case pair.B == nil:
		found.What, found.A = "only in "+first, pair.A.Data
	default:
		var what []string
		if pair.DataDiffers {
			found.A, found.B = pair.A.Data, pair.B.Data
			what = append(what, describeData(found.A, found.B))
		}
		if pair.ACLDiffers {
			what = append(what, describeACLs(pair.A.ACL, pair.B.ACL))
		}
		found.What = strings.Join(what, "; ")
	}
	return found
}

// HidesDigests reports whether the ACLs of a pair cannot be compared completely, because one lacks its password hashes.
func HidesDigests(pair subtree.Pair) bool {
	haveACLs := pair.A != nil && pair.B != nil && pair.A.ACL != nil && pair.B.ACL != nil
	return haveACLs && (pair.A.HidesDigests() || pair.B.HidesDigests())
}
