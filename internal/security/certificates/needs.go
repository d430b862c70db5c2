package certificates

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Need is a certificate that must be made.
type Need struct {
	Request
	Reason Reason
	Why    string // the reason in words, such as "it was missing"; released Ansible collections parse them
}

// Reason tells programs why a certificate is made.
type Reason string

// The reasons.
const (
	Requested Reason = "requested" // whatever the file had
	Missing   Reason = "missing"
	LacksName Reason = "lacks_name"
	Expiring  Reason = "expiring"
)

// needsAmong returns the requests whose certificates in dir are missing, lack a name or are due for renewal. It returns an
// error if Make would replace an authority, or would overwrite a file that Make has not written. If lifetime is not 0,
// isDueFor judges what is due.
func needsAmong(dir string, requests []Request, lifetime time.Duration) (needs []Need, err error) {
	authority, _, err := readAuthority(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = checkUnused(dir)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range requests {
		reason, why, err := whyNeeded(filepath.Join(dir, r.File), r.Hosts, authority, lifetime)
		if err != nil {
			return nil, err
		}
		if why != "" {
			needs = append(needs, Need{Request: r, Reason: reason, Why: why})
		}
	}
	return needs, nil
}

// checkUnused returns an error if a directory contains PEM files, which suggests that it once had an authority.
func checkUnused(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".pem" {
			return fmt.Errorf("%s has %s, but no %s: restore that file, because servers refuse certificates of another authority; "+
				"to replace the authority, choose an empty directory", dir, entry.Name(), AuthorityFile)
		}
	}
	return nil
}

// whyNeeded returns why the certificate in a file must be issued, or "" if the file can stay. authority is nil only if
// the directory has no certificates.
func whyNeeded(file string, hosts []string, authority *x509.Certificate, lifetime time.Duration) (reason Reason, why string, err error) {
	const advice = "if nothing uses the file, move it aside to get a new one"
	s, err := readStore(file, "")
	if errors.Is(err, fs.ErrNotExist) {
		return Missing, "it was missing", nil
	}
	if err != nil {
		return "", "", fmt.Errorf("%w; %s", err, advice)
	}
	c := s.certificates[0]
	if authority == nil || c.CheckSignatureFrom(authority) != nil {
		return "", "", fmt.Errorf("%s is not signed by the %s beside it; %s", file, AuthorityFile, advice)
	}
	if s.own == nil {
		return "", "", fmt.Errorf("%s: %w; %s", file, errNoKey, advice)
	}
	isNamed := func(host string) bool { return slices.Contains(c.DNSNames, host) || c.VerifyHostname(host) == nil }
	if lacking := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(hosts))), isNamed); len(lacking) > 0 {
		return LacksName, "it was not valid for " + strings.Join(lacking, ", "), nil
	}
	if lifetime == 0 && isDue(c) || isDueFor(c, lifetime) {
		return Expiring, "it was only valid until " + c.NotAfter.Format(time.DateOnly), nil
	}
	return "", "", nil
}

// isDueFor reports whether a certificate should give way to one with the given lifetime. That may have been chosen for a single client,
// and must not bring the end of the others forward.
func isDueFor(c *x509.Certificate, lifetime time.Duration) bool {
	left := time.Until(c.NotAfter)
	return left < lifetime && (isDue(c) || left < min(renewalWindowMax, lifetime/4))
}

// AuthorityDue returns when the authority in dir expires, and whether it is time to replace it.
func AuthorityDue(dir string) (expiry time.Time, due bool) {
	authority, _, err := readAuthority(dir)
	if err != nil {
		return time.Time{}, false
	}
	return authority.NotAfter, isDue(authority)
}

// ValidUntil returns when the first certificate in a file expires, or the zero time if the file cannot be read.
func ValidUntil(file string) time.Time {
	s, err := readStore(file, "")
	if err != nil {
		return time.Time{}
	}
	return s.certificates[0].NotAfter
}

// OutliveAuthority reports whether a certificate in dir expires after the authority that has signed it.
func OutliveAuthority(dir string) bool {
	const tolerance = time.Hour // a new authority is made a moment before its certificates
	end := ValidUntil(filepath.Join(dir, AuthorityFile)).Add(tolerance)
	for _, s := range signedFiles(dir) {
		if s.certificates[0].NotAfter.After(end) {
			return true
		}
	}
	return false
}
