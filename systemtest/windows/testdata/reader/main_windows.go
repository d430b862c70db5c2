// Command reader holds files open until it is killed, as backup software may. Other processes then cannot write, rename
// or remove those files. A file that is already open for writing stays writable.
//
//	reader PATTERN...
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

func main() {
	for _, pattern := range os.Args[1:] {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			log.Fatalf("no file matches %s", pattern)
		}
		for _, name := range names {
			if hold(name, syscall.FILE_SHARE_READ) == nil {
				continue
			}
			err := hold(name, syscall.FILE_SHARE_READ|syscall.FILE_SHARE_WRITE)
			if err != nil && !os.IsNotExist(err) { // the server may just have removed it
				log.Fatalf("%s: %v", name, err)
			}
		}
	}
	fmt.Println("holding")
	time.Sleep(time.Hour)
}

func hold(name string, share uint32) error {
	path, err := syscall.UTF16PtrFromString(name)
	if err == nil {
		_, err = syscall.CreateFile(path, syscall.GENERIC_READ, share, nil, syscall.OPEN_EXISTING, 0, 0)
	}
	return err
}
