package certificates

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"hash"
	"unicode/utf16"
)

// This file decrypts the PEM block ENCRYPTED PRIVATE KEY, which ZooKeeper opens with the key store's password. The
// standard library cannot decrypt it, and the PKCS12 library does not export its code for that.

var (
	errKeyPassword = errors.New("the key is encrypted, and the password is missing or wrong")
	errKeyCipher   = errors.New("the key is encrypted in an unsupported way: decrypt it with 'openssl pkey', or use a PKCS12 file")
)

// iterationsMax bounds the time for deriving a key. Tools use up to a million.
const iterationsMax = 10_000_000

// Object identifiers of RFC 8018 and RFC 7292.
const (
	oidPBES2         = "1.2.840.113549.1.5.13"
	oidPBKDF2        = "1.2.840.113549.1.5.12"
	oidSHA1TripleDES = "1.2.840.113549.1.12.1.3"
)

var (
	keyHashes = map[string]func() hash.Hash{"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.9": sha256.New,
		"1.2.840.113549.2.10": sha512.New384, "1.2.840.113549.2.11": sha512.New}
	keyCiphers = map[string]struct {
		keyBytes  int
		newCipher func([]byte) (cipher.Block, error)
	}{
		"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
		"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
		"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
		"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
	}
)

// derivation holds the parameters for deriving a key from a password.
type derivation struct {
	Salt       []byte
	Iterations int
	KeyBytes   int                      `asn1:"optional"`
	Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
}

func parseDerivation(der []byte) (d derivation, ok bool) {
	_, err := asn1.Unmarshal(der, &d)
	return d, err == nil && d.Iterations > 0 && d.Iterations <= iterationsMax && len(d.Salt) > 0
}

func decryptKey(der []byte, password string) (crypto.PrivateKey, error) {
	var encrypted struct {
		Scheme pkix.AlgorithmIdentifier
		Data   []byte
	}
	if _, err := asn1.Unmarshal(der, &encrypted); err != nil {
		return nil, errKeyCipher
	}
	plain, err := decrypt(encrypted.Scheme, encrypted.Data, password)
	if err != nil {
		return nil, err
	}
	key, err := parseKey(plain)
	if err != nil {
		return nil, errKeyPassword
	}
	return key, nil
}

func decrypt(scheme pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	var block cipher.Block
	var iv []byte
	err := errKeyCipher
	switch scheme.Algorithm.String() {
	case oidPBES2:
		block, iv, err = newPBES2Cipher(scheme.Parameters.FullBytes, password)
	case oidSHA1TripleDES:
		block, iv, err = newTripleDESCipher(scheme.Parameters.FullBytes, password)
	}
	if err != nil {
		return nil, err
	}
	if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
		return nil, errKeyCipher
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	padding := int(plain[len(plain)-1])
	if padding > len(iv) {
		return nil, errKeyPassword
	}
	return plain[:len(plain)-padding], nil
}

func newPBES2Cipher(parameters []byte, password string) (block cipher.Block, iv []byte, err error) {
	var scheme struct{ Derivation, Cipher pkix.AlgorithmIdentifier }
	if _, err := asn1.Unmarshal(parameters, &scheme); err != nil || scheme.Derivation.Algorithm.String() != oidPBKDF2 {
		return nil, nil, errKeyCipher
	}
	d, ok := parseDerivation(scheme.Derivation.Parameters.FullBytes)
	newHash := keyHashes[d.Hash.Algorithm.String()]
	c, known := keyCiphers[scheme.Cipher.Algorithm.String()]
	if !ok || !known || newHash == nil {
		return nil, nil, errKeyCipher
	}
	key, err := pbkdf2.Key(newHash, password, d.Salt, d.Iterations, c.keyBytes)
	if err != nil {
		return nil, nil, err
	}
	block, err = c.newCipher(key)
	return block, scheme.Cipher.Parameters.Bytes, err
}

func newTripleDESCipher(parameters []byte, password string) (block cipher.Block, iv []byte, err error) {
	d, ok := parseDerivation(parameters)
	if !ok {
		return nil, nil, errKeyCipher
	}
	const forKey, forIV = 1, 2
	block, err = des.NewTripleDESCipher(derivePKCS12(d, password, forKey, 24))
	return block, derivePKCS12(d, password, forIV, des.BlockSize), err
}

// derivePKCS12 is the function of RFC 7292, appendix B.2, with SHA-1.
func derivePKCS12(d derivation, password string, purpose byte, size int) (derived []byte) {
	const blockBytes = sha1.BlockSize
	wholeBlocks := func(b []byte) []byte {
		return bytes.Repeat(b, blockBytes)[:(len(b)+blockBytes-1)/blockBytes*blockBytes]
	}
	var utf16Password []byte
	for _, unit := range append(utf16.Encode([]rune(password)), 0) {
		utf16Password = append(utf16Password, byte(unit>>8), byte(unit))
	}
	input := append(wholeBlocks(d.Salt), wholeBlocks(utf16Password)...)
	for len(derived) < size {
		sum := sha1.Sum(append(bytes.Repeat([]byte{purpose}, blockBytes), input...))
		for range d.Iterations - 1 {
			sum = sha1.Sum(sum[:])
		}
		derived = append(derived, sum[:]...)
		addend := wholeBlocks(sum[:])
		for start := 0; start < len(input); start += blockBytes { // add it, and 1, to each block
			carry := 1
			for i := blockBytes - 1; i >= 0; i-- {
				carry += int(input[start+i]) + int(addend[i])
				input[start+i] = byte(carry)
				carry >>= 8
			}
		}
	}
	return derived[:size]
}
