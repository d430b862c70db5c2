package envvars

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// jobVariable holds a Job.
const jobVariable = "ZABKEEPER_JOB_CLUSTER"

// Job says how 'zabkeeper lock', 'elect' or 'watch' has connected, for the job that it runs. It has no
// password. It is not passed as $ZABKEEPER_CA and the like, because those would also apply to
// another cluster that the job names.
type Job struct {
	Servers []string
	Chroot  string
	// UsersServers is the $ZABKEEPER_SERVERS that the user had set, and that the job keeps. If it is empty, the job has
	// got Servers and Chroot in that variable.
	UsersServers string

	Name          string // of an entry in clusters.toml
	TLS           bool
	CA, Cert, Key string
}

func (j Job) address() string { return strings.Join(j.Servers, ",") + j.Chroot }

// hasAnyOf reports whether one of the addresses is among the job's servers.
func (j Job) hasAnyOf(servers []string) bool {
	return slices.ContainsFunc(servers, func(a string) bool {
		return slices.ContainsFunc(j.Servers, func(b string) bool { return strings.EqualFold(a, b) })
	})
}

// Variables returns the entries that the job's environment needs.
func (j Job) Variables() []string {
	fields := url.Values{
		"servers": {strings.Join(j.Servers, ",")},
		"chroot":  {j.Chroot},
		"user":    {j.UsersServers},
		"name":    {j.Name},
		"tls":     {strconv.FormatBool(j.TLS)},
		"ca":      {j.CA},
		"cert":    {j.Cert},
		"key":     {j.Key},
	}
	variables := []string{jobVariable + "=" + fields.Encode()}
	if j.UsersServers == "" {
		variables = append(variables, serversVariable+"="+j.address())
	}
	return variables
}

// currentJob returns the Job of this process, or the zero value.
func currentJob() Job {
	fields, err := url.ParseQuery(get(jobVariable))
	if err != nil || fields.Get("servers") == "" {
		return Job{}
	}
	return Job{
		Servers:      strings.Split(fields.Get("servers"), ","),
		Chroot:       fields.Get("chroot"),
		UsersServers: fields.Get("user"),
		Name:         fields.Get("name"),
		TLS:          fields.Get("tls") == "true",
		CA:           fields.Get("ca"),
		Cert:         fields.Get("cert"),
		Key:          fields.Get("key"),
	}
}

// JobAt returns the Job of this process if it has one of these servers, and otherwise the zero value.
func JobAt(servers []string) Job {
	if job := currentJob(); job.hasAnyOf(servers) {
		return job
	}
	return Job{}
}

// ServersArePassedOn reports whether $ZABKEEPER_SERVERS comes from lock, elect or watch, and not from the user.
func ServersArePassedOn() bool {
	job := currentJob()
	return job.Servers != nil && job.UsersServers == "" && get(serversVariable) == job.address()
}
