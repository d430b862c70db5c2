package certificates

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
)

// Java marks the trusted entries of a PKCS12 file with an attribute. The PKCS12 library does not report that attribute
// if the file also has a key, so the code below looks for it. The library has already verified the file by then.

// Object identifiers of RFC 7292 and of Java's mark.
const (
	oidEncryptedData = "1.2.840.113549.1.7.6"
	oidJavaTrust     = "2.16.840.1.113894.746875.1.1"
)

// typedContent is a ContentInfo, a SafeBag or a CertBag of RFC 7292.
type typedContent struct {
	Type       asn1.ObjectIdentifier
	Content    asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []struct {
		Type   asn1.ObjectIdentifier
		Values asn1.RawValue
	} `asn1:"set,optional"`
}

// markedAsTrusted returns those of a PKCS12 file's certificates that have Java's mark. It misses the certificates in
// parts of the file that are encrypted with RC2.
func markedAsTrusted(file []byte, password string, all []*x509.Certificate) (marked []*x509.Certificate) {
	var outer struct {
		Version int
		Parts   typedContent
	}
	if _, err := asn1.Unmarshal(file, &outer); err != nil {
		return nil
	}
	for _, part := range listIn(outer.Parts.open(password)) {
		for _, bag := range listIn(part.open(password)) {
			der := bag.trustedCertificate()
			i := slices.IndexFunc(all, func(c *x509.Certificate) bool { return bytes.Equal(c.Raw, der) })
			if i >= 0 {
				marked = append(marked, all[i])
			}
		}
	}
	return marked
}

// listIn returns the elements of a sequence, or nil if that is unreadable.
func listIn(der []byte) (list []typedContent) {
	if _, err := asn1.Unmarshal(der, &list); err != nil {
		return nil
	}
	return list
}

// open returns the bytes that t contains, or nil if they are unreadable.
func (t *typedContent) open(password string) (plain []byte) {
	if t.Type.String() != oidEncryptedData {
		_, _ = asn1.Unmarshal(t.Content.Bytes, &plain) // it stays nil after an error
		return plain
	}
	var encrypted struct {
		Version int
		Sealed  struct {
			Type   asn1.ObjectIdentifier
			Scheme pkix.AlgorithmIdentifier
			Data   []byte `asn1:"tag:0,optional"`
		}
	}
	if _, err := asn1.Unmarshal(t.Content.Bytes, &encrypted); err != nil {
		return nil
	}
	plain, _ = decrypt(encrypted.Sealed.Scheme, encrypted.Sealed.Data, password) // nil after an error
	return plain
}

// trustedCertificate returns the certificate in a bag that has Java's mark; otherwise nil.
func (t *typedContent) trustedCertificate() []byte {
	for _, a := range t.Attributes {
		if a.Type.String() != oidJavaTrust {
			continue
		}
		var certificate typedContent
		if _, err := asn1.Unmarshal(t.Content.Bytes, &certificate); err == nil {
			return certificate.open("")
		}
	}
	return nil
}
