package sasl

import "crypto/subtle"

// Credentials are a user and a password for DIGEST-MD5.
type Credentials struct{ User, Password string }

// Begin starts a login.
func (c Credentials) Begin() ClientConversation { return NewDigestMD5Client(c.User, c.Password) }

// Confirmed reports whether a client's token and the server's reply to it have completed a login with exactly these
// credentials. The token alone proves nothing, because only the server knows whether its nonce is fresh.
func (c Credentials) Confirmed(token, answer []byte) bool {
	if len(token) > tokenBytesMax {
		return false
	}
	directives, _ := parseDirectives(string(token)) // verify refuses a malformed token
	server := digestServer{mechanism: NewDigestMD5(map[string]string{c.User: c.Password}), nonce: directives["nonce"]}
	expected, err := server.verify(token)
	return err == nil && subtle.ConstantTimeCompare(expected, answer) == 1
}
