// Package budget decides which of many clients may begin costly work: receiving a long request,
// encoding a long reply, or changing many watches (design note "Small work passes large work").
//
// A client claims the bytes that its work needs, and waits without any lock until the claim is granted. A budget limits the granted
// claims in number, so that processors stay free for the event loop, and in bytes.
//
// Contract.
//
//   - Claims of about the same size are granted in order. The sizes take turns, so small work passes large work.
//   - The main pool of memory goes to the oldest claim, so large work never starves.
//   - The reserve goes to any claim that takes at most a quarter of what is left of it. So slow clients always leave some for
//     clients that ask for less.
//   - A Budget has its own lock, and takes no other while it holds that. Turns belongs to one worker.
package budget
