// Package lineage says whether a history contains a record (design note "Each epoch has a random id").
//
// A zxid alone does not tell, because servers that start from older copies of their disks use an
// epoch's number again. So a leader gives its epoch a random id, and stores it in a znode; see EpochList.
//
// Contract. The answer is Yes or No only with proof. An epoch that an earlier release or a
// ZooKeeper has led has no id, and a missing id never counts as a different one. The package is pure.
package lineage
