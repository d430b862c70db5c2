package certificates

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// The keys of a Kubernetes secret of type kubernetes.io/tls, as cert-manager writes it.
const (
	kubernetesCertificate = "tls.crt"
	kubernetesKey         = "tls.key"
	kubernetesAuthority   = "ca.crt"
)

// InDirectory returns a server's files in dir, which is a Kubernetes secret or was written by 'zabkeeper cert'. In the second case,
// the certificate is ownCertificateFile, which contains its key.
func InDirectory(dir, serverFile string) Options {
	in := func(name string) string { return filepath.Join(dir, name) }
	lacks := func(name string) bool {
		_, err := os.Stat(in(name))
		return errors.Is(err, fs.ErrNotExist)
	}
	if lacks(AuthorityFile) && !lacks(kubernetesCertificate) {
		return Options{Certificate: in(kubernetesCertificate), Key: in(kubernetesKey), Trusted: in(kubernetesAuthority)}
	}
	return Options{Certificate: serverFile, Trusted: in(AuthorityFile)}
}
