package manifests

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	chartutil "helm.sh/helm/v4/pkg/chart/common/util"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/zabkeeper/zabkeeper/config"
)

var allValues = []string{"commonLabels.team=data", "commonAnnotations.owner=anna", "podLabels.tier=1a", "podAnnotations.mesh=on",
	"priorityClassName=high", "extraVolumes[0].name=jaas", "extraVolumes[0].secret.secretName=jaas", "extraVolumeMounts[0].name=jaas",
	"extraVolumeMounts[0].mountPath=/jaas", "settingsSecret=passwords", "networkPolicy.enabled=true", "serviceMonitor.enabled=true",
	"networkPolicy.clients[0].podSelector.matchLabels.app=kafka", "backup.enabled=true", "backup.destination=s3://backups/a",
	"backup.keep=0", "tls.certificate.enabled=true", "tls.certificate.issuerRef.name=ca",
	"backup.extraVolumes[0].name=store", "backup.extraVolumes[0].configMap.name=store-ca",
	"backup.extraVolumeMounts[0].name=store", "backup.extraVolumeMounts[0].mountPath=/store"}

func TestAllValues(t *testing.T) {
	r := read(t, renderIn(t, "production", allValues...))
	for _, o := range r.all {
		if o.Namespace != "production" || o.Labels["team"] != "data" || o.Annotations["owner"] != "anna" {
			t.Errorf("got %+v", o)
		}
	}
	pod, job := r.set.Spec.Template, r.backup.Spec.JobTemplate.Spec.Template
	if pod.Labels["tier"] != "1a" || pod.Annotations["mesh"] != "on" || pod.Spec.PriorityClassName != "high" ||
		pod.Spec.Volumes[len(pod.Spec.Volumes)-1].Name != "jaas" {
		t.Errorf("got %+v", pod)
	}
	if len(r.set.Spec.Selector.MatchLabels) != 2 {
		t.Errorf("Kubernetes refuses to change the selector, but it is %v", r.set.Spec.Selector)
	}
	if labels.SelectorFromSet(r.services[0].Spec.Selector).Matches(labels.Set(job.Labels)) {
		t.Error("the service sends clients to the pods of backups")
	}
	if args := job.Spec.Containers[0].Args; !slices.Contains(args, "--keep=0") {
		t.Errorf("backups are made with %q", args)
	}
	volumes, mounts := job.Spec.Volumes, job.Spec.Containers[0].VolumeMounts
	if volumes[len(volumes)-1].Name != "store" || mounts[len(mounts)-1].MountPath != "/store" {
		t.Errorf("backups cannot read the CA of their store: %+v, %+v", volumes, mounts)
	}
	if r.backup.Spec.JobTemplate.Spec.ActiveDeadlineSeconds == nil {
		t.Error("a job that never ends would block all later backups")
	}
	portsFor := func(from map[string]string) (ports []string) {
		for _, rule := range r.policies[0].Spec.Ingress {
			for _, peer := range rule.From {
				if !selector(t, peer.PodSelector).Matches(labels.Set(from)) {
					continue
				}
				if len(rule.Ports) == 0 {
					return []string{"all"}
				}
				ports = append(ports, rule.Ports[0].Port.String())
			}
		}
		return ports
	}
	require.Equal(t, []string{"all"}, portsFor(pod.Labels))
	require.Equal(t, []string{"client"}, portsFor(job.Labels))
	require.Empty(t, r.policies[1].Spec.Ingress, "nothing connects to a backup")
}

func TestRestoreJob(t *testing.T) {
	r := read(t, render(t, "replicas=1", "backup.claim=backups", "tls.secret=keys", "restore.flags={--replace}", "restore.from=/backups/a"))
	require.Empty(t, r.backup.Name, "a new cluster can be restored before it makes backups")
	require.True(t, *r.restore.Spec.Suspend)
	job := r.restore.Spec.JobTemplate.Spec
	require.Zero(t, *job.BackoffLimit)
	require.Equal(t, []string{"backup", "restore", "--replace", "--tls-dir=/etc/zabkeeper-tls", "/backups/a",
		"zabkeeper-0.zabkeeper-servers.default.svc.cluster.local:2181"}, job.Template.Spec.Containers[0].Args)
	require.Equal(t, r.set.Spec.Template.Spec.Containers[0].Resources, job.Template.Spec.Containers[0].Resources)
}

// TestValuesOfEarlierCharts renders with only the values of 0.4.0's chart, as 'helm upgrade --reuse-values' does.
func TestValuesOfEarlierCharts(t *testing.T) {
	c := loadChart(t)
	var err error
	c.Values, err = common.ReadValues([]byte(`{replicas: 3, image: {repository: zabkeeper, tag: "", pullPolicy: IfNotPresent},
clusterDomain: cluster.local, settings: "", storage: {size: 10Gi, className: ""}, resources: {}, tls: {secret: keys},
serviceMonitor: {enabled: true, interval: 15s}, nodeSelector: {}, tolerations: [], replicaCount: 5}`))
	require.NoError(t, err)
	for _, values := range [][]string{nil, allValues} {
		files, err := renderFiles(c, "default", values)
		require.NoError(t, err)
		if strings.Count(files[notes], "WARNING") != 1 || !strings.Contains(files[notes], "replicaCount") {
			t.Errorf("the notes must warn of the unknown value only:\n%s", files[notes])
		}
	}
}

// TestEmptyValuesOfAnotherType: earlier charts had no schema, and their templates skipped any empty value.
func TestEmptyValuesOfAnotherType(t *testing.T) {
	cases := map[string]bool{
		`{serviceMonitor: {enabled: 1}}`:     true,
		`{serviceMonitor: {enabled: "yes"}}`: true,
		`{serviceMonitor: {interval: 15}}`:   true,
		`{env: {A: b}}`:                      false,
		`{nodeSelector: [a]}`:                false,
		`{tolerations: all}`:                 false,
		`{tls: {secret: true}}`:              false,
		`{user: nobody}`:                     false,
	}
	for _, place := range []string{"tolerations: %s", "env: %s", "envFrom: %s", "imagePullSecrets: %s", "nodeSelector: %s", "resources: %s",
		"user: %s", "zoneSpread: %s", "tls: {secret: %s}", "storage: {className: %s}", "image: {tag: %s}", "serviceMonitor: {enabled: %s}"} {
		for _, empty := range []string{"null", "false", "0", `""`, "[]", "{}"} {
			cases[fmt.Sprintf(place, empty)] = true
		}
	}
	c := loadChart(t)
	for values, accepted := range cases {
		parsed, err := common.ReadValues([]byte(values))
		require.NoError(t, err)
		if err := chartutil.ValidateAgainstSchema(c, parsed); (err == nil) != accepted {
			t.Errorf("%s: got %v", values, err)
		}
	}
}

// TestNamesOfTemplates: a chart that includes this one would replace a template that has the name of one of its own.
func TestNamesOfTemplates(t *testing.T) {
	definition := regexp.MustCompile(`define "([^"]*)"`)
	for _, file := range loadChart(t).Templates {
		for _, found := range definition.FindAllStringSubmatch(string(file.Data), -1) {
			if name := found[1]; name != "labels" && !strings.HasPrefix(name, "zabkeeper.") {
				t.Errorf("%s: the template %q lacks the chart's prefix", file.Name, name)
			}
		}
	}
}

func TestEveryValueIsKnown(t *testing.T) {
	c := loadChart(t)
	if files, err := renderFiles(c, "default", nil); err != nil || strings.Contains(files[notes], "WARNING") {
		t.Errorf("%v: %s", err, files[notes])
	}
	for key := range c.Values {
		if !strings.Contains(string(c.Schema), `"`+key+`"`) {
			t.Errorf("the schema lacks %s", key)
		}
	}
}

func TestWrongValues(t *testing.T) {
	for value, want := range map[string]string{
		"replicas=three":                              "replicas",
		"zoneSpread=always":                           "zoneSpread",
		"tls.certificate.enable=true":                 "enable",
		"tls.certificate.enabled=true":                "must name an issuer",
		"backup.enabled=true":                         "backups need a place",
		"backup.enabled=true,backup.destination=/tmp": "would disappear with the pod",
	} {
		if _, err := renderFiles(loadChart(t), "default", []string{value}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", value, err)
		}
	}
}

func TestSettingsOverrideTheChart(t *testing.T) {
	r := read(t, render(t, "settings=listen_on_all = false\nmax_client_connections=10\n[sasl.users]\ndata = \"secret\""))
	file := filepath.Join(t.TempDir(), "server.toml")
	require.NoError(t, os.WriteFile(file, []byte(r.settings.Data["server.toml"]), 0o600))
	c, err := config.Load(file)
	if err != nil || c.ListenOnAll || c.MaxClientConnections != 10 || c.Data != "/data/zabkeeper" {
		t.Errorf("got %+v, %v", c, err)
	}
}
