package manifests

import (
	"context"
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	chartutil "helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/engine"
	"helm.sh/helm/v4/pkg/strvals"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

// installed has the objects that the chart looks up during an upgrade, by name.
type installed map[string]map[string]any

func (i installed) GetClientFor(_, _ string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return installedObjects{byName: i}, false, nil
}

type installedObjects struct {
	dynamic.NamespaceableResourceInterface
	byName installed
}

func (o installedObjects) Get(_ context.Context, name string, _ metav1.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	if o.byName[name] == nil {
		return nil, apierrors.NewNotFound(schema.GroupResource{}, name)
	}
	return &unstructured.Unstructured{Object: o.byName[name]}, nil
}

// threePods are those of this chart.
func threePods(args ...any) installed {
	pod := map[string]any{"containers": []any{map[string]any{"args": args}}}
	return installed{
		"zabkeeper":              {"spec": map[string]any{"replicas": 3, "template": map[string]any{"spec": pod}}},
		"zabkeeper-backup-token": {"kind": "Secret"},
	}
}

// upgrade renders an upgrade of pods, which have settings in their values and in a secret.
func upgrade(t *testing.T, running installed, settings, secret, values string) error {
	t.Helper()
	running["settings"] = map[string]any{"data": map[string]any{"server.toml": base64.StdEncoding.EncodeToString([]byte(secret))}}
	set := map[string]any{"settings": settings}
	if secret != "" {
		set["settingsSecret"] = "settings"
	}
	require.NoError(t, strvals.ParseInto(values, set))
	c := loadChart(t)
	all, err := chartutil.ToRenderValues(c, set, common.ReleaseOptions{Name: "zabkeeper", Namespace: "default", IsUpgrade: true}, nil)
	require.NoError(t, err)
	_, err = engine.RenderWithClientProvider(c, all, running)
	return err
}

func TestChartRefusesUpgradesThatWouldStall(t *testing.T) {
	const unified, password = "tls.unified = true\nserver_tls.unified = true", "super_digest = 'super:a'"
	for _, test := range []struct{ settings, secret, values, refusal string }{
		{values: "tls.secret=tls", refusal: "do not use TLS yet"},
		{secret: password, values: "tls.secret=tls", refusal: "do not use TLS yet"},
		{settings: unified, secret: password, values: "tls.secret=tls"},
		{settings: "tls.unified = true", values: "tls.secret=tls", refusal: "do not use TLS yet"},
		{settings: "[tls]\nciphers = []\n\n[server_tls]\nunified = true", values: "tls.secret=tls", refusal: "do not use TLS yet"},
		{settings: "tls = {unified = true}\n[server_tls]\nciphers = []\n\nunified = true", values: "tls.secret=tls"},
		{secret: unified, values: "tls.secret=tls"},
		{secret: password, values: "replicas=5"},
	} {
		err := upgrade(t, threePods("serve"), test.settings, test.secret, test.values)
		if test.refusal == "" {
			require.NoError(t, err, "%+v", test)
		} else {
			require.ErrorContains(t, err, test.refusal, "%+v", test)
		}
	}
}

func TestChartAsksForConsentToChangedDefaults(t *testing.T) {
	const consent, withTLS = "enforce_quota = false\njoin_without_token = false\n", "tls.secret=tls"
	for _, test := range []struct{ settings, secret, values, refusal string }{
		{refusal: "- enforce_quota: "},
		{settings: "enforce_quota = true", refusal: "- join_without_token: "},
		{settings: "# enforce_quota = true\njoin_without_token = true", refusal: "- enforce_quota: "},
		{settings: consent},
		{secret: consent},
		{settings: "[tls]\nrequired = true", secret: consent},
		{settings: "[tls]\nrequired = true\n" + consent, refusal: "below a [section]"},
		{secret: "[sasl.users]\napp = 'secret'\n" + consent, refusal: "below a [section]"},
		{settings: consent + "[log]\ntls.unified = true", values: withTLS, refusal: "below a [section]"},
		{settings: consent, values: withTLS, refusal: "- tls.unified: "},
		{settings: consent + "server_tls.unified = true\ntls.required = false", values: withTLS, refusal: "- tls.unified: "},
		{settings: consent + "tls.unified = false", values: withTLS},
		{settings: consent + "[tls]\nclients = 'need'\nrequired = true", values: withTLS},
		{settings: consent + "[tls]\ncertificate = '/keys/a.pem'", refusal: "- tls.trusted: "},
		{settings: consent + "[tls]\ncertificate = '/keys/a.pem'\nclients = 'none'"},
		{settings: consent + "enforce_auth = ['sasl', 'digest']", refusal: "- enforce_auth: "},
		{settings: consent + "enforce_auth = ['sasl']", secret: "sasl.users.app = 'secret'"},
		{settings: consent, secret: "[sasl.users]\nanna = 'secret'\napp = '${PASSWORD}'", refusal: "- sasl.users: "},
		{settings: consent, secret: `sasl.users.app = ""`, refusal: "- sasl.users: "},
		{settings: consent + `"enforce_auth" = ["digest"]`, refusal: "- enforce_auth: "},
		{settings: consent + "enforce_auth = ['sasl'] # it's not enforce_auth = ['digest']"},
		{settings: "'enforce_quota' = true\n\"join_without_token\" = true"},
		{settings: "join_without_token = true # later: enforce_quota = true", refusal: "- enforce_quota: "},
		{settings: consent, secret: `sasl.users = {anna = "a\"#b", bert = 'c#d', app = ""}`, refusal: "- sasl.users: "},
		{settings: consent + "[sasl.users]\napp = 'secret'\n\n# rules\naccess_file = 'a.toml'", refusal: "below [sasl.users]"},
		{settings: consent, secret: "[sasl.users]\ninclude = 'more.toml'", refusal: "below [sasl.users]"},
		{settings: consent + "[sasl.users]\nmy_include = 'secret'", secret: "access_file = 'a.toml'"},
	} {
		earlier := threePods("serve", "--tls")
		delete(earlier, "zabkeeper-backup-token")
		err := upgrade(t, earlier, test.settings, test.secret, test.values)
		if test.refusal == "" {
			require.NoError(t, err, "%+v", test)
		} else {
			require.ErrorContains(t, err, test.refusal, "%+v", test)
		}
	}
}
