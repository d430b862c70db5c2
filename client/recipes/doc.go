// Package recipes implements common coordination primitives on top of a client.Client: Lock, RWLock, Semaphore,
// Election, Shards, Queue, LockingQueue, Barrier, DoubleBarrier, Group, Counter and Room (a chat room). In addition, Values
// keeps a program's settings up to date, Register keeps an ephemeral znode in place, Members lists such znodes, Cache maintains
// a copy of a subtree, and Update changes a znode exactly once.
//
// The following holds for all of them:
//
//   - A recipe value is one participant. Create one for every goroutine that takes
//     part; they may share a Client.
//   - A lost connection is not an error. Requests are retried on the next server,
//     and no write happens twice, even if its reply was lost. But client.Options.AnswerTimeout
//     can end a call, even one that otherwise runs until its context ends.
//   - A call that fails leaves nothing behind. What it may have created is deleted in the
//     background, until that succeeds or the session ends.
//   - When the session expires, the participant loses everything it held. With
//     client.Options.RenewSession, calls that wait or watch continue in the new session.
//     Without it they return client.ErrSessionExpired. client.DialService sets that option.
//   - Missing parents are created as persistent znodes. If more than eight paths that recipes have
//     created for ephemeral znodes lie idle below one parent, the least recently used ones are
//     deleted. A path in which a program has stored data, an ACL or a znode stays, and so do the parents that Register creates.
//   - All znodes get the client's default ACL (client.Options.DefaultACL), except the parents of rooms and of markers.
//   - Queues, counters and Update create short-lived markers beside their path, below PATH-__once__. That takes
//     space in a quota, and the permission to create children of the path's parent. The markers' parent admits all writers of the path.
//   - Znodes are named as in kazoo (Room and Shards have no counterpart there), so programs that
//     use kazoo can take part on the same paths.
//
// A lock cannot stop its former holder. A program that was paused for longer than its
// session timeout may believe that it still holds a lock that has a new owner.
// Held.Lost warns a running program in time. Only a fencing token protects against a
// paused one: the resource that it writes to must refuse a token lower than the
// highest it has seen. For writes to the tree itself, FencedMulti and Update do that.
package recipes
