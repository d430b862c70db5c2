package serve

import (
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// certResult is what 'cert -o json' prints.
type certResult struct {
	Authority    authorityResult   `json:"authority"`
	Certificates []madeCertificate `json:"certificates"`
	Skipped      []string          `json:"skipped"` // the files because of which the command fails
}

type authorityResult struct {
	File       string    `json:"file"`
	Created    bool      `json:"created"`
	ValidUntil time.Time `json:"valid_until"`
}

type madeCertificate struct {
	File       string              `json:"file"`
	Reason     certificates.Reason `json:"reason"`
	ValidUntil time.Time           `json:"valid_until"`
}

// result describes the files that the command has written or skipped.
func (r *certRequest) result(plan certificates.Plan) certResult {
	authority := filepath.Join(r.Dir, certificates.AuthorityFile)
	result := certResult{
		Authority: authorityResult{
			File:       authority,
			Created:    plan.NewAuthority,
			ValidUntil: certificates.ValidUntil(authority),
		},
		Certificates: []madeCertificate{},
		Skipped:      append([]string{}, plan.Unmet...),
	}
	for _, need := range plan.Needs {
		file := filepath.Join(r.Dir, need.File)
		result.Certificates = append(result.Certificates, madeCertificate{
			File:       file,
			Reason:     need.Reason,
			ValidUntil: certificates.ValidUntil(file),
		})
	}
	return result
}

// print writes a result to standard output. As text, that is one file on each line.
func (r *certRequest) print(stdout io.Writer, result certResult) error {
	if r.format != console.Text {
		return r.format.Write(stdout, result)
	}
	for _, made := range result.Certificates {
		_, _ = fmt.Fprintln(stdout, made.File)
	}
	if result.Authority.Created || !r.IfNeeded {
		_, _ = fmt.Fprintln(stdout, result.Authority.File)
	}
	return nil
}

// warnOfSkipped names the files that have no private key.
func warnOfSkipped(stderr io.Writer, plan certificates.Plan) {
	for _, file := range plan.Keyless {
		_, _ = fmt.Fprintf(stderr, "warning: skipped %s, because it has no private key; to get a new certificate with a key there, "+
			"move the file aside, and name it with --nodes or --client\n", file)
	}
	for _, file := range plan.EarlierKeyless {
		_, _ = fmt.Fprintf(stderr, "warning: skipped %s, because it has no private key; "+
			"to get a new certificate, name it with --nodes or --client\n", file)
	}
}

// explain tells people what was made and why. Released Ansible collections parse the sentences that
// begin with "made" and "valid until", so their words must stay.
func (r *certRequest) explain(stderr io.Writer, plan certificates.Plan) {
	end := time.Now().Add(r.Validity).Format(time.DateOnly)
	if r.IfNeeded || plan.OnlyAdds {
		for _, need := range plan.Needs {
			_, _ = fmt.Fprintf(stderr, "made %s, because %s\n", need.File, need.Why)
		}
	}
	switch {
	case r.IfNeeded && len(plan.Needs) > 0, len(plan.Unmet) > 0:
	case r.IfNeeded:
		_, _ = fmt.Fprintf(stderr, "all certificates in %s are up to date\n", r.Dir)
	case plan.OnlyAdds:
		_, _ = fmt.Fprintf(stderr, "valid until %s; the other certificates were not renewed; to renew all, leave out --client\n", end)
	default:
		_, _ = fmt.Fprintf(stderr, "valid until %s; run this command again to renew them\n", end)
	}
}

// warnOfAuthority warns if the authority expires soon, or before one of its certificates.
func (r *certRequest) warnOfAuthority(stderr io.Writer) {
	expiry, isDue := certificates.AuthorityDue(r.Dir)
	isOutlived := certificates.OutliveAuthority(r.Dir)
	if !isDue && !isOutlived {
		return
	}
	problem := "the authority is only valid until " + expiry.Format(time.DateOnly)
	if isOutlived {
		problem += ", and its certificates stop working then, before their own end"
	}
	advice := "create a new one in an empty directory, with --names-from " + r.Dir
	if !isDue { // after a long --days, a new authority would get the same warning
		advice = "some weeks before that day, " + advice
	}
	_, _ = fmt.Fprintf(stderr, "warning: %s; %s\n", problem, advice)
}
