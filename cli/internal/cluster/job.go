package cluster

import (
	"cmp"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/settings/envvars"
)

// JobVariables returns the entries of the environment that tell the job of lock, elect or watch about c, which
// Find has returned. It returns none if the job finds c anyway, because no flag or argument has chosen it.
func (f *Flags) JobVariables(c *Cluster) ([]string, error) {
	if c.argument == "" && f.server == "" && !f.asksForTLS() {
		return nil, nil
	}
	p, err := f.namedProfile()
	if err != nil {
		return nil, err
	}
	job := envvars.Job{Name: f.name, TLS: p.TLS, CA: p.CA, Cert: p.Cert, Key: p.Key}
	if f.name == "" {
		job = envvars.JobAt(c.Servers) // this command may be part of a job itself
	}
	job.Servers, job.Chroot = c.Servers, c.Chroot
	job.UsersServers = usersServers()
	job.TLS = job.TLS || f.tls
	job.CA, job.Cert, job.Key = cmp.Or(f.ca, job.CA), cmp.Or(f.cert, job.Cert), cmp.Or(f.key, job.Key)
	for _, file := range []*string{&job.CA, &job.Cert, &job.Key} {
		if *file == "" {
			continue
		}
		if *file, err = filepath.Abs(*file); err != nil { // the job may change its directory
			return nil, err
		}
	}
	return job.Variables(), nil
}

// usersServers returns $ZABKEEPER_SERVERS, unless an outer lock has set it.
func usersServers() string {
	if envvars.ServersArePassedOn() {
		return ""
	}
	return envvars.Read().Servers
}

// jobProfile returns how lock, elect or watch has connected to these servers, if this process is part of its job.
func jobProfile(servers []string) profile {
	job := envvars.JobAt(servers)
	p := profile{TLS: job.TLS, CA: job.CA, Cert: job.Cert, Key: job.Key}
	if job.Name != "" {
		// A job that cannot read clusters.toml, for example as another user, must not have its password.
		if named, err := loadProfile(job.Name); err == nil {
			p.Auth = named.Auth
		}
	}
	return p
}
