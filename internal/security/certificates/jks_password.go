package certificates

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // the JKS format prescribes it
	"crypto/subtle"
	"encoding/asn1"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/unicode"
)

// loadUnprotected loads a JKS file that Java opens with this password, but the keystore library does not, and reports whether it
// succeeded. It gives the library a copy of the file whose password is empty. There are two such cases:
//
//   - Java hashes a password in UTF-16. The library takes each byte for a character, which is right only for ASCII.
//   - Java skips the checksum if it is given no password, so it then reads a file that has only certificates.
func loadUnprotected(ks keystore.KeyStore, file []byte, password string) bool {
	secret, err := unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().Bytes([]byte(password))
	if err != nil || len(file) < sha1.Size {
		return false
	}
	const salt = "Mighty Aphrodite" // the format prescribes it
	end := len(file) - sha1.Size
	content, checksum := slices.Clone(file[:end]), file[end:]
	if password != "" && !bytes.Equal(checksum, sha1Of(secret, []byte(salt), content)) {
		return false
	}
	for _, rest := range bytes.Split(content, jksKeyAlgorithm)[1:] {
		var protected asn1.RawValue
		if _, err := asn1.Unmarshal(rest, &protected); err != nil || !unprotectKey(protected.Bytes, secret) {
			return false
		}
	}
	return ks.Load(bytes.NewReader(append(content, sha1Of([]byte(salt), content)...)), nil) == nil
}

// jksKeyAlgorithm precedes every private key in a JKS file: the object identifier 1.3.6.1.4.1.42.2.17.1.1, without parameters.
var jksKeyAlgorithm = []byte{0x06, 0x0a, 0x2b, 0x06, 0x01, 0x04, 0x01, 0x2a, 0x02, 0x11, 0x01, 0x01, 0x05, 0x00}

// unprotectKey changes the password of a private key to the empty one, in place. It returns false if the password is wrong.
func unprotectKey(protected, secret []byte) bool {
	end := len(protected) - sha1.Size
	if end < sha1.Size {
		return false
	}
	salt, key, checksum := protected[:sha1.Size], protected[sha1.Size:end], protected[end:]
	applyKeyStream(key, secret, salt)
	if !bytes.Equal(checksum, sha1Of(secret, key)) {
		return false
	}
	copy(checksum, sha1Of(key))
	applyKeyStream(key, nil, salt)
	return true
}

// applyKeyStream encrypts or decrypts a private key of a JKS file, in place.
func applyKeyStream(key, secret, salt []byte) {
	stream := salt
	for block := range slices.Chunk(key, sha1.Size) {
		stream = sha1Of(secret, stream)
		subtle.XORBytes(block, block, stream)
	}
}

func sha1Of(parts ...[]byte) []byte {
	sum := sha1.Sum(slices.Concat(parts...)) //nolint:gosec // the JKS format prescribes it
	return sum[:]
}
