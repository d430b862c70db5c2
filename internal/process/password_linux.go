package process

import (
	"os"
	"strings"
	"unsafe"
)

// HidePassword overwrites the password of --auth in the arguments that other users see in the list of processes. os.Args keeps
// it. Call it before anything has taken a string from os.Args, because those strings are the kernel's memory.
func HidePassword() {
	for i, arg := range os.Args {
		login, isLogin := strings.CutPrefix(arg, "--auth=")
		if !isLogin && (i == 0 || os.Args[i-1] != "--auth") {
			continue
		}
		os.Args[i] = strings.Clone(arg)
		parts := strings.SplitN(login, ":", 3) // SCHEME:USER:PASSWORD; with fewer parts, the last may be the secret too
		password := parts[len(parts)-1]
		shown := unsafe.Slice(unsafe.StringData(password), len(password)) //nolint:gosec // Go has no other way to the kernel's copy
		for j := range shown {
			shown[j] = 'x'
		}
	}
}
