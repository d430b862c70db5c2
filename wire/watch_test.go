package wire

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEventTypesAreWordsExceptInJSON(t *testing.T) {
	types := []EventType{EventNodeCreated, EventNodeDataChanged, eventResync, 99}
	assert.Equal(t, "[created data changed resync event 99]", fmt.Sprint(types))
	encoded, err := json.Marshal(types)
	require.NoError(t, err)
	assert.Equal(t, "[1,3,-2,99]", string(encoded))
}
