package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/wire"
)

// serviceAccount is where Kubernetes mounts the credentials of a pod.
const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// HostVariable is set in every pod, to the address of the API.
const HostVariable = "KUBERNETES_SERVICE_HOST"

const (
	// replicasEvery is how often the leader asks for the number of replicas.
	replicasEvery = 2 * time.Second
	// alignTimeout limits one attempt to change the members.
	alignTimeout = 20 * time.Second
)

// StatefulSet keeps the members of a cluster equal to the pods that a StatefulSet should have
// (design note "Members follow the replicas of a StatefulSet").
type StatefulSet struct {
	name          string
	scaleURL      string
	secretURL     string // of the secret with the token for backups
	client        http.Client
	tokenFile     string
	log           zerolog.Logger
	bootstrapPods int // the number of pods when the server started with an empty directory; 0 if it had data
}

// Open reads the pod's credentials from the directory of its service account. If the name of the StatefulSet
// is empty, it returns a nil *StatefulSet, whose methods do nothing.
func Open(name string, log zerolog.Logger) (*StatefulSet, error) {
	return open(name, serviceAccount, log)
}

func open(name, account string, log zerolog.Logger) (*StatefulSet, error) {
	if name == "" {
		return nil, nil
	}
	host, port := os.Getenv(HostVariable), os.Getenv("KUBERNETES_SERVICE_PORT")
	namespace, err := textfile.Read(filepath.Join(account, "namespace"))
	authority, caErr := textfile.Read(filepath.Join(account, "ca.crt"))
	if err = errors.Join(err, caErr); err != nil || host == "" {
		return nil, errors.Join(errors.New("stateful_set: this server does not run in a pod with a service account"), err)
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("stateful_set: %s/ca.crt contains no certificate", account)
	}
	api, inNamespace := "https://"+net.JoinHostPort(host, cmp.Or(port, "443")), "/namespaces/"+strings.TrimSpace(string(namespace))
	return &StatefulSet{
		name:      name,
		log:       log,
		tokenFile: filepath.Join(account, "token"),
		scaleURL:  api + "/apis/apps/v1" + inNamespace + "/statefulsets/" + name + "/scale",
		secretURL: api + "/api/v1" + inNamespace + "/secrets/" + name + "-backup-token",
		client: http.Client{
			Timeout:   5 * time.Second,
			Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}},
		},
	}, nil
}

// replicaCounts returns the desired number of pods, and the number that currently exist.
func (s *StatefulSet) replicaCounts(ctx context.Context) (wanted, running int, err error) {
	var scale struct{ Spec, Status struct{ Replicas int } }
	err = s.request(ctx, http.MethodGet, s.scaleURL, nil, &scale)
	if e, ok := errors.AsType[*apiError](err); ok && (e.status == http.StatusUnauthorized || e.status == http.StatusForbidden) {
		err = fmt.Errorf("%w; the pod's service account needs permission to get statefulsets/scale", err)
	}
	return scale.Spec.Replicas, scale.Status.Replicas, err
}

// request calls the Kubernetes API, and decodes the response into result. The body is a merge patch, or nil.
func (s *StatefulSet) request(ctx context.Context, method, url string, patch []byte, result any) error {
	token, err := textfile.Read(s.tokenFile) // Kubernetes replaces it every hour
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(patch))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	if patch != nil {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // read only
	if response.StatusCode != http.StatusOK {
		return &apiError{url, response.StatusCode}
	}
	return json.NewDecoder(http.MaxBytesReader(nil, response.Body, 1<<20)).Decode(result)
}

// apiError is a response of the Kubernetes API with a status other than 200.
type apiError struct {
	url    string
	status int
}

func (e *apiError) Error() string {
	return fmt.Sprintf("%s: %d %s", e.url, e.status, http.StatusText(e.status))
}

// isPermanentAPIError reports whether the API has failed in a way that another request would repeat.
func isPermanentAPIError(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && (e.status == http.StatusUnauthorized || e.status == http.StatusForbidden || e.status == http.StatusNotFound)
}

// RunMemberReconciler keeps the cluster's members in line with the number and the names of the pods, until the server ends.
// It does so only while this server is the leader. Every server also reads the token for backups.
func (s *StatefulSet) RunMemberReconciler(n *node.Node, table *config.Table) {
	if s == nil {
		return
	}
	go s.pollBackupToken(n)
	var warnings loglimit.Limiter
	for wait.For(replicasEvery, n.Done()) {
		if err := s.reconcileMembersIfLeader(n, table); err != nil && warnings.Allow() {
			s.log.Warn().Err(err).Msg("the members do not follow the number of replicas at the moment; trying again")
		}
	}
}

func (s *StatefulSet) reconcileMembersIfLeader(n *node.Node, table *config.Table) error {
	ctx, cancel := context.WithTimeout(context.Background(), alignTimeout)
	defer cancel()
	self, err := client.Status(ctx, n.DialInternal, "this server")
	if err != nil || role.Role(self.Mode) != role.Leader {
		return err
	}
	replicas, _, err := s.replicaCounts(ctx)
	if err != nil {
		return err
	}
	n.AllowFutureMembers(podLines(table, s.name, replicas))
	change := reconfigForReplicas(self, replicas)
	change.Joining = append(change.Joining, linesForRenamedPods(self.Ensemble(), replicas, table, s.name)...)
	if len(change.Joining)+len(change.Leaving) == 0 {
		return nil
	}
	s.log.Info().Int("replicas", replicas).Strs("add", change.Joining).Strs("remove", change.Leaving).
		Msg("changing the members, because the number of replicas has changed, or their names")
	session, err := remote.DialSelf(ctx, n.DialInternal, client.Options{Operator: true})
	if err != nil {
		return err
	}
	defer session.Close(ctx) //nolint:errcheck // the change is committed or refused
	_, _, err = session.Reconfig(ctx, change)
	return err
}

// reconfigForReplicas returns the reconfiguration that makes the members match the desired number of replicas. It removes the
// members whose server numbers exceed that number, and adds each missing pod once that pod is up to date. With zero
// replicas it changes nothing, because the cluster is only paused.
func reconfigForReplicas(self *wire.ServerStatus, replicas int) (change client.Reconfig) {
	version, err := strconv.ParseInt(self.Config, 16, 64)
	change.IfConfig = version
	if err != nil || replicas == 0 {
		return change
	}
	for _, m := range self.Ensemble() {
		if int(m.Number) > replicas {
			change.Leaving = append(change.Leaving, strconv.Itoa(int(m.Number)))
		}
	}
	for _, f := range self.Followers {
		if !f.Member && f.UpToDate && int(f.Number) <= replicas && f.Row != "" {
			change.Joining = append(change.Joining, f.Row)
		}
	}
	return change
}

// linesForRenamedPods returns new server lines for the members whose pods have different names now, as after their volumes were
// restored in another namespace. All lines change together, including those of pods that are down. If only one name
// changed, the pods would dial the remaining old names.
func linesForRenamedPods(members []wire.EnsembleServer, replicas int, table *config.Table, set string) (lines []string) {
	last := &table.Rows[len(table.Rows)-1]
	if PodRow(last, set, last.ID).Host != last.Host {
		return nil // the table does not name pods
	}
	for _, m := range members {
		pod := rowOfPod(table, set, m.Number)
		if int(m.Number) <= replicas && pod.Host != m.Host {
			pod.Observer = m.Observer
			lines = append(lines, pod.Server().Line())
		}
	}
	return lines
}

// podLines returns the server lines of the pods that the StatefulSet should have.
func podLines(table *config.Table, set string, replicas int) (lines []wire.EnsembleServer) {
	for i := range uint32(min(replicas, podsMax)) {
		pod := rowOfPod(table, set, i+1)
		lines = append(lines, *pod.Server())
	}
	return lines
}

// rowOfPod returns a pod's row in the node table, or the row that a later pod gives itself.
func rowOfPod(table *config.Table, set string, id uint32) config.Row {
	if listed := table.Row(id); listed != nil {
		return *listed
	}
	return PodRow(&table.Rows[len(table.Rows)-1], set, id)
}

// AddRowForNewPod adds the row of a pod that was created after the node table, and returns its server number. It returns 0 if
// none of the hosts is such a pod of the StatefulSet. Pod 0 is server 1.
func AddRowForNewPod(t *config.Table, set string, hosts []string) uint32 {
	last := t.Rows[len(t.Rows)-1]
	for _, host := range hosts {
		ordinal, ours := strings.CutPrefix(host, set+"-")
		n, err := strconv.ParseUint(ordinal, 10, 16)
		if !ours || err != nil || uint32(n) < last.ID {
			continue
		}
		t.Rows = append(t.Rows, PodRow(&last, set, uint32(n)+1))
		return uint32(n) + 1
	}
	return 0
}

// PodRow returns the row of the pod with the given server number, with the domain and ports of another row.
func PodRow(like *config.Row, set string, id uint32) config.Row {
	_, domain, _ := strings.Cut(like.Host, ".")
	return config.Row{
		ID:           id,
		Host:         fmt.Sprintf("%s-%d.%s", set, id-1, domain),
		ElectionPort: like.ElectionPort,
		LeaderPort:   like.LeaderPort,
		ClientPort:   like.ClientPort,
		Weight:       1,
	}
}
