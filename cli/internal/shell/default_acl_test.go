package shell

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestABusyScriptReadsTheParentsAgain(t *testing.T) {
	var acls parentACLs
	start := time.Now()
	first := acls.of(nil, start)
	for age := time.Duration(0); age <= parentACLsAgeMax; age += parentACLsAgeMax / 5 {
		assert.Same(t, first, acls.of(nil, start.Add(age)))
	}
	assert.NotSame(t, first, acls.of(nil, start.Add(parentACLsAgeMax+time.Millisecond)))
}
