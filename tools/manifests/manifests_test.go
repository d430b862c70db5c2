// Package manifests checks the Helm chart and the plain manifests against Kubernetes' own
// types, and runs the pods that they describe. It is a separate module because of those types.
package manifests

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	chartutil "helm.sh/helm/v4/pkg/chart/common/util"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"helm.sh/helm/v4/pkg/strvals"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestMain builds the program in its own module.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "zabkeeper-manifests")
	if err == nil {
		processes.Binary = filepath.Join(dir, "zabkeeper")
		build := exec.Command("go", "build", "-C", "../..", "-o", processes.Binary, ".")
		build.Env, build.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
		err = build.Run()
	}
	code := 1
	if err == nil {
		code = m.Run()
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

const kubernetes = "../../packaging/kubernetes"

// release has the objects that the chart generates.
type release struct {
	set                    appsv1.StatefulSet
	settings               corev1.ConfigMap
	token                  corev1.Secret
	services               []corev1.Service
	budget                 policyv1.PodDisruptionBudget
	account                corev1.ServiceAccount
	role                   rbacv1.Role
	binding                rbacv1.RoleBinding
	monitored              bool
	backup, restore        batchv1.CronJob
	policies               []networkingv1.NetworkPolicy
	certManagerCertificate certificate
	all                    []metav1.ObjectMeta
}

// certificate has the fields of cert-manager's type that the chart uses.
type certificate struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta
	Spec     struct {
		SecretName, CommonName string
		IssuerRef              struct{ Name, Kind, Group string }
		Usages, DNSNames       []string
	}
}

// render returns what 'helm template' prints.
func render(t *testing.T, values ...string) string {
	t.Helper()
	return renderIn(t, "default", values...)
}

func renderIn(t *testing.T, namespace string, values ...string) string {
	t.Helper()
	files, err := renderFiles(loadChart(t), namespace, values)
	require.NoError(t, err)
	delete(files, notes)
	_, manifests, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	require.NoError(t, err)
	var out strings.Builder
	for _, m := range manifests {
		fmt.Fprintf(&out, "---\n# Source: %s\n%s\n", m.Name, strings.TrimSpace(m.Content))
	}
	return out.String()
}

const notes = "zabkeeper/templates/NOTES.txt"

func loadChart(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := loader.Load(filepath.Join(kubernetes, "chart"))
	require.NoError(t, err)
	return c
}

// renderFiles checks the values against the schema, and returns the text of each template.
func renderFiles(c *chart.Chart, namespace string, values []string) (map[string]string, error) {
	set := map[string]any{}
	for _, v := range values {
		if err := strvals.ParseInto(v, set); err != nil {
			return nil, err
		}
	}
	all, err := chartutil.ToRenderValues(c, set, common.ReleaseOptions{Name: "zabkeeper", Namespace: namespace}, nil)
	if err != nil {
		return nil, err
	}
	return engine.Render(c, all)
}

// read parses each document as the type that it declares. It fails the test if the type does not have a
// field.
func read(t *testing.T, text string) (r release) {
	t.Helper()
	for _, document := range strings.Split(text, "\n---\n") {
		var kind metav1.PartialObjectMetadata
		require.NoError(t, yaml.Unmarshal([]byte(document), &kind))
		if kind.Kind != "" {
			r.all = append(r.all, kind.ObjectMeta)
		}
		var into any
		switch kind.APIVersion + " " + kind.Kind {
		case "apps/v1 StatefulSet":
			into = &r.set
		case "v1 ConfigMap":
			into = &r.settings
		case "policy/v1 PodDisruptionBudget":
			into = &r.budget
		case "v1 Secret":
			into = &r.token
		case "v1 Service":
			r.services = append(r.services, corev1.Service{})
			into = &r.services[len(r.services)-1]
		case "v1 ServiceAccount":
			into = &r.account
		case "rbac.authorization.k8s.io/v1 Role":
			into = &r.role
		case "rbac.authorization.k8s.io/v1 RoleBinding":
			into = &r.binding
		case "batch/v1 CronJob":
			into = &r.backup
			if strings.HasSuffix(kind.Name, "-restore") {
				into = &r.restore
			}
		case "networking.k8s.io/v1 NetworkPolicy":
			r.policies = append(r.policies, networkingv1.NetworkPolicy{})
			into = &r.policies[len(r.policies)-1]
		case "cert-manager.io/v1 Certificate":
			into = &r.certManagerCertificate
		case "monitoring.coreos.com/v1 ServiceMonitor":
			r.monitored = true
			continue
		case " ": // a comment
			continue
		default:
			t.Fatalf("%s %s: %s", kind.APIVersion, kind.Kind, document)
		}
		if err := yaml.UnmarshalStrict([]byte(document), into); err != nil {
			t.Errorf("%s: %v", kind.Kind, err)
		}
	}
	return r
}

func TestChart(t *testing.T) {
	for _, values := range [][]string{nil, {"replicas=5", "tls.secret=keys", "serviceMonitor.enabled=true",
		"storage.className=fast", "nodeSelector.disk=ssd", "imagePullSecrets[0].name=registry", `settings=four_letter_words = ["*"]`}} {
		r := read(t, render(t, values...))
		pod := labels.Set(r.set.Spec.Template.Labels)
		selectors := []labels.Selector{selector(t, r.set.Spec.Selector), selector(t, r.budget.Spec.Selector)}
		for _, s := range r.services {
			selectors = append(selectors, labels.SelectorFromSet(s.Spec.Selector))
		}
		for _, s := range selectors {
			if !s.Matches(pod) || s.Empty() {
				t.Errorf("%q does not select the pods %v", s, pod)
			}
		}
		if rows := strings.Count(r.settings.Data["nodes.txt"], "\n"); rows != int(*r.set.Spec.Replicas) {
			t.Errorf("%d rows for %d servers", rows, *r.set.Spec.Replicas)
		}
		if pod := r.set.Spec.Template.Spec.ServiceAccountName; pod != r.account.Name || r.binding.Subjects[0].Name != pod ||
			r.binding.RoleRef.Name != r.role.Name || r.role.Rules[0].ResourceNames[0] != r.set.Name {
			t.Errorf("the service account %q may not read the number of replicas", pod)
		}
		if secrets := r.set.Spec.Template.Spec.ImagePullSecrets; len(secrets) != min(len(values), 1) {
			t.Errorf("imagePullSecrets: %v", secrets)
		}
		if r.monitored != (len(values) > 0) {
			t.Errorf("ServiceMonitor: %v", r.monitored)
		}
	}
}

// TestBackupToken: the servers may write the secret from which the job takes its token, and rendering puts nothing into it.
func TestBackupToken(t *testing.T) {
	values := []string{"backup.enabled=true", "backup.claim=backups", "backup.env[0].name=A"}
	require.Equal(t, render(t, values...), render(t, values...))
	r := read(t, render(t, values...))
	require.Empty(t, r.token.Data)
	require.Equal(t, []string{r.token.Name}, r.role.Rules[1].ResourceNames)
	env := r.backup.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Env
	require.Len(t, env, 2)
	require.Equal(t, r.token.Name, env[0].ValueFrom.SecretKeyRef.Name)
	require.NotContains(t, r.settings.Data["server.toml"], "join_without_token")
}

// TestClusterSpecificValues checks the values that adapt the pods to a particular Kubernetes cluster.
func TestClusterSpecificValues(t *testing.T) {
	pod := func(values ...string) corev1.PodSpec { return read(t, render(t, values...)).set.Spec.Template.Spec }
	// Null stands for the values of an earlier chart.
	for _, p := range []corev1.PodSpec{pod(), pod("user=null", "zoneSpread=null", "env=null", "envFrom=null")} {
		zones := p.TopologySpreadConstraints[0]
		if *p.SecurityContext.RunAsUser != 1000 || zones.TopologyKey != corev1.LabelTopologyZone || zones.WhenUnsatisfiable != corev1.ScheduleAnyway {
			t.Errorf("got %+v, %+v", p.SecurityContext, zones)
		}
		if !slices.ContainsFunc(p.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/tmp" }) {
			t.Error("backups have no directory for their working files")
		}
	}
	p := pod("user=1000650000", "zoneSpread=DoNotSchedule", "envFrom[0].secretRef.name=backups", "env[0].name=A", "env[0].value=b")
	if *p.SecurityContext.FSGroup != 1000650000 || p.TopologySpreadConstraints[0].WhenUnsatisfiable != corev1.DoNotSchedule {
		t.Errorf("got %+v", p)
	}
	if c := p.Containers[0]; len(c.Env) != 1 || len(c.EnvFrom) != 1 {
		t.Errorf("got the variables %v and %v", c.Env, c.EnvFrom)
	}
	if s := pod("user=auto").SecurityContext; s.RunAsUser != nil || s.RunAsGroup != nil || s.FSGroup != nil {
		t.Errorf("the platform cannot choose the user: %+v", s)
	}
}

func selector(t *testing.T, s *metav1.LabelSelector) labels.Selector {
	t.Helper()
	out, err := metav1.LabelSelectorAsSelector(s)
	require.NoError(t, err)
	return out
}

var update = flag.Bool("update", false, "write the plain manifests")

// TestPlainManifests: the plain manifests must match the chart without any values.
func TestPlainManifests(t *testing.T) {
	file := filepath.Join(kubernetes, "zabkeeper.yaml")
	want := "# Generated from the chart beside this file by 'make manifests'.\n" + render(t)
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%v: packaging/kubernetes/zabkeeper.yaml does not match the chart; run 'make manifests'", err)
	}
}
