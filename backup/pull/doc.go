// Package pull reads the snapshots and the committed records of a running cluster through its client port (design note
// "Backups pull pieces"). It writes no file.
//
// Contract. A Reader uses one server at a time. It turns to the other members if that server fails, or lacks what is asked
// for. Every record is checked against the chain, so the pieces may come from any server. An address may be a balancer's, so what
// a server has told holds only for that connection.
package pull
