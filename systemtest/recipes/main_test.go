package recipes_test

import (
	"flag"
	"os"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestMain is also the main function of worker processes.
func TestMain(m *testing.M) {
	if os.Getenv(workerServers) != "" {
		work()
		return
	}
	_ = flag.Set("test.parallel", "8") // the tests mostly wait
	longtests.MarkPackage(m)
	processes.Main(m)
}
