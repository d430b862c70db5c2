// Package budget decides which of many clients may begin costly work: receiving a long request,
// encoding a long reply, or changing many watches (design note "Small work passes large work").
//
// A client claims the bytes that its work needs, and waits without any lock until the claim is granted. A budget limits
// both the bytes of the granted claims and their number, so that CPUs stay free for the event loop.
//
// Contract.
//
//   - Claims of about the same size are granted in order. The size classes are served round-robin, so small work
//     overtakes large work.
//   - The main pool of memory goes to the oldest claim, so large work never starves.
//   - The second pool, the reserve, goes to any claim that takes at most a quarter of what is left in it. So slow
//     clients always leave some memory for clients that ask for less.
//   - A Budget has its own lock, and takes no other lock while it holds it. A value of type Permits belongs to one
//     worker.
package budget
