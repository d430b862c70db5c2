package socket

func hungUp(uintptr) bool { return false }

func undelivered(uintptr) int { return 0 }
