package process

// CanReexec is true if running this program again with the same arguments repeats its command and does nothing else.
// Only zabkeeper's main sets it, because another program that calls cli.Execute may have done other work first.
var CanReexec bool
