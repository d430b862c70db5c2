package sasl

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// exchange runs a login, and returns the server's error.
func exchange(t *testing.T, client ClientConversation, server Conversation) error {
	t.Helper()
	challenge, err := server.Respond(nil)
	require.NoError(t, err)
	response, _, err := client.Respond(challenge)
	require.NoError(t, err)
	_, err = server.Respond(response)
	return err
}

func TestPlaceholdersAdmitOnlyServers(t *testing.T) {
	for password, admits := range map[string]bool{
		"": false, " ": false, "${PW}": false, "${PW:-x}": false, "$(PW)": false, "{{ pw }}": false, "$ADMIN_PW": false, "$PASSWORD": false,
		"pw": true, "$ecret": true, "$X7K2Q9": true, "pa${ss}word": true, "{pw}": true,
	} {
		users := map[string]string{"bob": password}
		err := exchange(t, NewDigestMD5Client("bob", password), NewDigestMD5(users).Begin())
		require.Equal(t, admits, err == nil, "%q: %v", password, err)
		err = exchange(t, NewDigestMD5Client("bob", password), NewDigestMD5(map[string]string{"bob": "new"}).WithOld(users).Begin())
		require.Equal(t, admits, err == nil, "%q as the old password: %v", password, err)
		require.NoError(t, exchange(t, NewDigestMD5Learner("bob", password), NewDigestMD5ForLearners(users).Begin()), password)
	}
}
