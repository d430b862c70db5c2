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
func threePods(args ...any) installed { return threePodsOf(map[string]any{"args": args}) }

func threePodsOf(container map[string]any) installed {
	pod := map[string]any{"containers": []any{container}}
	return installed{"zabkeeper": {"spec": map[string]any{"replicas": 3, "template": map[string]any{"spec": pod}}}}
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

func TestChartStopsAnUpgradeFromAnOlderRelease(t *testing.T) {
	running := func(image string) installed {
		return threePodsOf(map[string]any{"image": image, "args": []any{"serve"}})
	}
	for _, image := range []string{"zabkeeper:0.9.0", "example.com/zabkeeper:0.17.0-shell"} {
		require.ErrorContains(t, upgrade(t, running(image), "", "", ""), "upgrade to 0.18.0 first")
	}
	for _, image := range []string{"zabkeeper:0.18.0", "zabkeeper:0.19.0", "zabkeeper:latest", "coordination:0.2.0"} {
		require.NoError(t, upgrade(t, running(image), "", "", ""))
	}
}

func TestChartKeepsItsProtections(t *testing.T) {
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
		c := loadChart(t)
		all, err := chartutil.ToRenderValues(c, test.values, common.ReleaseOptions{Name: "zabkeeper", Namespace: "default"}, nil)
		require.NoError(t, err)
		if _, err = engine.Render(c, all); test.refusal == "" {
			require.NoError(t, err, "%+v", test)
		} else {
			require.ErrorContains(t, err, test.refusal, "%+v", test)
		}
	}
}
