package process

// CanReexec says that starting this program again with the same arguments repeats its command, and nothing else. Only zabkeeper's
// main sets it: another program that calls cli.Execute may have done anything before.
var CanReexec bool
