package memberlist

// FirstTransientID is the lowest server number that a command such as 'backup create' uses when it follows a cluster. It is far
// above the numbers of members.
const FirstTransientID = 2_000_000_000
