package writes

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCheckNames(t *testing.T) {
	children := []string{"w-0-0000000000", "w-1-0000000001", "w-2-0000000002", "w-3-0000000002"}
	assert.NoError(t, checkNames([]string{"/w-0-0000000000", "/w-2-0000000002"}, children))
	for want, acknowledged := range map[string][]string{
		"nothing to check":            nil,
		"/w-4-0000000001 is lost":     {"/w-0-0000000000", "/w-4-0000000001"},
		"after the number 0000000001": {"/w-1-0000000001", "/w-0-0000000000"},
		"after the number 0000000002": {"/w-2-0000000002", "/w-3-0000000002"},
	} {
		assert.ErrorContains(t, checkNames(acknowledged, children), want)
	}
}
