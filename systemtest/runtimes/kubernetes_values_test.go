package runtimes

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestKubernetesChartKeepsItsProtections(t *testing.T) {
	helm := processes.NeedProgram(t, "helm")
	type values = map[string]any
	const logins, rules, choose, both = `enforce_auth = ["sasl"]` + "\n", `["/"]`, "networkPolicy.enabled", "would replace accessRules"
	for _, test := range []struct {
		values  values
		refusal string
	}{
		{values{}, ""},
		{values{"settings": "enforce_auth = []\naccess_file = ''\n# " + logins}, ""},
		{values{"settings": logins}, choose},
		{values{"settings": "enforce_auth = [ # passwords\n  'sasl',\n]"}, choose},
		{values{"settings": `access_file = "/etc/rules/access.toml"`}, choose},
		{values{"settings": logins + "[server_tls]\nunified = true\n[x509]\nenabled = true"}, choose},
		{values{"settings": logins + "[server_tls]\nsecret_file = 'secret'\nenabled = true"}, ""},
		{values{"settings": logins, "tls": values{"secret": "tls"}}, ""},
		{values{"settings": logins + "server_tls.unified = true", "tls": values{"secret": "tls"}}, choose},
		{values{"settings": logins + "tls.unified = true", "tls": values{"secret": "tls"}}, ""},
		{values{"accessRules": rules}, choose},
		{values{"accessRules": rules, "networkPolicy": values{"enabled": false}}, ""},
		{values{"accessRules": rules, "networkPolicy": values{"enabled": true}}, ""},
		{values{"accessRules": rules, "networkPolicy": values{"enabled": true}, "settings": `access_file = ""`}, both},
	} {
		text, err := json.Marshal(test.values)
		require.NoError(t, err)
		_, err = processes.Command(string(text), helm, "template", "z", inProject(t, "packaging/kubernetes/chart"), "--values", "-")
		if test.refusal == "" {
			assert.NoError(t, err, "%s", text)
		} else {
			assert.ErrorContains(t, err, test.refusal, "%s", text)
		}
	}
}
