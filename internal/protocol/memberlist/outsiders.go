package memberlist

// IsOldCommand reports whether a follower with this number is 'backup create' or 'lead' of 0.18.0. A leader of that release lists them.
func IsOldCommand(number uint32) bool { return number >= 2_000_000_000 }
