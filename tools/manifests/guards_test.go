package manifests

import (
	"context"
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"helm.sh/helm/v3/pkg/strvals"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// installed has the objects that the chart looks up during an upgrade, by kind.
type installed map[string]map[string]any

func (i installed) GetClientFor(_, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return installedObject{fields: i[kind]}, false, nil
}

type installedObject struct {
	dynamic.NamespaceableResourceInterface
	fields map[string]any
}

func (o installedObject) Get(context.Context, string, metav1.GetOptions, ...string) (*unstructured.Unstructured, error) {
	return &unstructured.Unstructured{Object: o.fields}, nil
}

// upgradeThreePods renders an upgrade of three pods without TLS, which have settings in their values and in a secret.
func upgradeThreePods(t *testing.T, settings, secret, values string) error {
	t.Helper()
	pod := map[string]any{"containers": []any{map[string]any{"args": []any{"serve"}}}}
	running := installed{
		"StatefulSet": {"spec": map[string]any{"replicas": 3, "template": map[string]any{"spec": pod}}},
		"Secret":      {"data": map[string]any{"server.toml": base64.StdEncoding.EncodeToString([]byte(secret))}},
	}
	set := map[string]any{"settings": settings}
	if secret != "" {
		set["settingsSecret"] = "settings"
	}
	require.NoError(t, strvals.ParseInto(values, set))
	c := loadChart(t)
	all, err := chartutil.ToRenderValues(c, set, chartutil.ReleaseOptions{Name: "zabkeeper", Namespace: "default", IsUpgrade: true}, nil)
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
		err := upgradeThreePods(t, test.settings, test.secret, test.values)
		if test.refusal == "" {
			require.NoError(t, err, "%+v", test)
		} else {
			require.ErrorContains(t, err, test.refusal, "%+v", test)
		}
	}
}
