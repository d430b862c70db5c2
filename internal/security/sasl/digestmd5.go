package sasl

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the mechanism is MD5 by definition
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"strings"
)

// The names that ZooKeeper's servers and clients use in DIGEST-MD5, regardless of their
// host names.
const (
	digestRealm = "zk-sasl-md5"
	digestURI   = "zookeeper/zk-sasl-md5"
	// quorumURI is for a server that logs in to another one.
	quorumURI   = "zookeeper-quorum/" + quorumRealm
	quorumRealm = "zk-quorum-sasl-md5"
)

// tokenBytesMax limits the size of a client's token, as in RFC 2831.
const tokenBytesMax = 4096

// nonceCount is the nonce count of every login, because every login has a new nonce.
const nonceCount = "00000001"

// DigestMD5 implements RFC 2831 with authentication only (qop "auth"). Passwords are never
// sent. Messages after the login are neither signed nor encrypted.
type DigestMD5 struct {
	realm, uri string
	passwords  map[string]string
	old        map[string]string // second passwords, accepted only for users who have a first one
}

// NewDigestMD5 returns DIGEST-MD5 for the given users and their passwords. A placeholder admits nobody.
func NewDigestMD5(passwords map[string]string) *DigestMD5 {
	return &DigestMD5{realm: digestRealm, uri: digestURI, passwords: passwords}
}

// NewDigestMD5ForLearners is NewDigestMD5 for the logins of other servers.
func NewDigestMD5ForLearners(passwords map[string]string) *DigestMD5 {
	return &DigestMD5{realm: quorumRealm, uri: quorumURI, passwords: passwords}
}

// Revokes reports whether d removes a user of the earlier mechanism, or changes such a user's password.
func (d *DigestMD5) Revokes(earlier *DigestMD5) bool { return Revokes(earlier.passwords, d.passwords) }

// Revokes reports whether the second map of passwords lacks a user of the first one, or has another password for such a
// user.
func Revokes(earlier, next map[string]string) bool {
	for user, password := range earlier {
		if now, exists := next[user]; !exists || now != password {
			return true
		}
	}
	return false
}

// WithOld returns d with a second password for some of its users, so that their clients can switch to the new one gradually.
func (d *DigestMD5) WithOld(old map[string]string) *DigestMD5 {
	return &DigestMD5{realm: d.realm, uri: d.uri, passwords: d.passwords, old: old}
}

// Outdated reports whether a completed login used a password other than the user's current one in d. The second result
// reports whether d still accepts that password as the old one. The login may belong to any mechanism. Both d and the
// login may be nil.
func (d *DigestMD5) Outdated(login Conversation) (outdated, accepted bool) {
	s, is := login.(*digestServer)
	if !is || s.phase != digestComplete {
		return false, false
	}
	if d == nil {
		return true, false
	}
	password, known := d.passwords[s.user]
	old, hasOld := d.old[s.user]
	return !known || password != s.password, known && hasOld && old == s.password
}

// IsUnknownUser reports whether a completed login used a password of a user whom d does not have. The login may belong to any
// mechanism. Both d and the login may be nil.
func (d *DigestMD5) IsUnknownUser(login Conversation) bool {
	s, is := login.(*digestServer)
	if !is || s.phase != digestComplete {
		return false
	}
	if d == nil {
		return true
	}
	_, known := d.passwords[s.user]
	return !known
}

// Takes returns true: DIGEST-MD5 begins with the server's challenge, whatever the client's
// first token is.
func (*DigestMD5) Takes([]byte) bool { return true }

// Begin starts a conversation with a new nonce.
func (d *DigestMD5) Begin() Conversation { return &digestServer{mechanism: d, nonce: rand.Text()} }

type digestPhase uint8

const (
	digestBegun digestPhase = iota
	digestChallenged
	digestComplete
	digestRefused
)

type digestServer struct {
	mechanism *DigestMD5
	nonce     string
	phase     digestPhase
	user      string
	password  string // the password with which the user has logged in
}

func (s *digestServer) Name() (string, bool) { return s.user, s.phase == digestComplete }

func (s *digestServer) Respond(token []byte) ([]byte, error) {
	switch s.phase {
	case digestBegun:
		s.phase = digestChallenged
		return fmt.Appendf(nil, "realm=%q,nonce=%q,charset=utf-8,algorithm=md5-sess", s.mechanism.realm, s.nonce), nil
	case digestChallenged:
		s.phase = digestRefused
		answer, err := s.verify(token)
		if err == nil {
			s.phase = digestComplete
		}
		return answer, err
	case digestComplete, digestRefused:
	}
	return nil, fmt.Errorf("%w: the client sent a token after the end of the login", ErrRefused)
}

// verify checks the client's response. It returns the proof that the server knows the
// password too.
func (s *digestServer) verify(token []byte) ([]byte, error) {
	if len(token) > tokenBytesMax {
		return nil, fmt.Errorf("%w: the token has %d bytes, the limit is %d", ErrRefused, len(token), tokenBytesMax)
	}
	directives, ok := parseDirectives(string(token))
	if !ok {
		return nil, fmt.Errorf("%w: the response is not a list of directives", ErrRefused)
	}
	charset, utf8 := directives["charset"]
	authzid, hasAuthzid := directives["authzid"]
	if !utf8 {
		directives["username"] = fromLatin1(directives["username"])
		directives["realm"] = fromLatin1(directives["realm"])
		authzid = fromLatin1(authzid)
	}
	qop := cmp.Or(directives["qop"], "auth")
	for _, c := range []struct {
		what, got, want string
	}{
		{"charset", strings.ToLower(cmp.Or(charset, "utf-8")), "utf-8"},
		{"realm", directives["realm"], s.mechanism.realm},
		{"nonce", directives["nonce"], s.nonce},
		{"nc", directives["nc"], nonceCount},
		{"qop", qop, "auth"},
		{"digest-uri", strings.ToLower(directives["digest-uri"]), s.mechanism.uri},
	} {
		if c.got != c.want {
			return nil, fmt.Errorf("%w: %s is %q, want %q", ErrRefused, c.what, c.got, c.want)
		}
	}
	if directives["username"] == "" || directives["cnonce"] == "" {
		return nil, fmt.Errorf("%w: username or cnonce is missing", ErrRefused)
	}
	// Users may not act for other users.
	if authzid != "" && authzid != directives["username"] {
		return nil, fmt.Errorf("%w: user %q asks to act as %q", ErrRefused, directives["username"], authzid)
	}
	password, known := s.mechanism.passwords[directives["username"]]
	if !known {
		password = rand.Text() // refusing an unknown user must take as long as refusing a wrong password
	}
	current := proof{
		user:       directives["username"],
		realm:      directives["realm"],
		password:   password,
		nonce:      s.nonce,
		cnonce:     directives["cnonce"],
		uri:        directives["digest-uri"],
		authzid:    directives["authzid"],
		hasAuthzid: hasAuthzid,
	}
	old := current
	// Check a second password even for a user who has no old one, so that the duration of a login does not reveal which
	// users have an old password.
	old.password = cmp.Or(s.mechanism.old[current.user], password)
	isCurrent, isOld := current.matches(directives["response"]), old.matches(directives["response"])
	if isOld {
		current = old
	}
	if !known || !isCurrent && !isOld {
		return nil, fmt.Errorf("%w: wrong password or unknown user %q", ErrRefused, directives["username"])
	}
	// Servers keep their passwords, because refusing one would stop the cluster.
	if s.mechanism.realm == digestRealm && IsPlaceholder(current.password) {
		return nil, fmt.Errorf("%w: the password of %q is empty or an unexpanded variable; set a real one", ErrRefused, current.user)
	}
	s.user, s.password = current.user, current.password
	return []byte("rspauth=" + current.response("")), nil
}

// digestClient is the client's side of a login.
type digestClient struct {
	user, password, uri string
	proof               proof
	answered            bool
}

// NewDigestMD5Client returns a conversation that logs a user in with DIGEST-MD5.
func NewDigestMD5Client(user, password string) ClientConversation {
	return &digestClient{user: user, password: password, uri: digestURI}
}

// NewDigestMD5Learner returns a conversation that logs in to a ZooKeeper as its followers do.
func NewDigestMD5Learner(user, password string) ClientConversation {
	return &digestClient{user: user, password: password, uri: quorumURI}
}

// First returns an empty token, which asks the server for its challenge.
func (*digestClient) First() ([]byte, error) { return []byte{}, nil }

func (c *digestClient) Respond(token []byte) ([]byte, bool, error) {
	directives, ok := parseDirectives(string(token))
	if !ok {
		return nil, false, fmt.Errorf("%w: its token of %d bytes is not a list of directives", ErrServer, len(token))
	}
	if c.answered {
		if subtle.ConstantTimeCompare([]byte(c.proof.response("")), []byte(directives["rspauth"])) != 1 {
			return nil, false, fmt.Errorf("%w: it does not know the password of %q", ErrServer, c.user)
		}
		return nil, true, nil
	}
	if directives["nonce"] == "" || directives["algorithm"] != "md5-sess" {
		return nil, false, fmt.Errorf("%w: its challenge has no nonce, or algorithm %q instead of md5-sess", ErrServer,
			directives["algorithm"])
	}
	c.answered = true
	c.proof = proof{
		user:     c.user,
		realm:    directives["realm"],
		password: c.password,
		nonce:    directives["nonce"],
		cnonce:   rand.Text(),
		uri:      c.uri,
	}
	p := &c.proof
	return fmt.Appendf(nil,
		"charset=utf-8,username=%s,realm=%s,nonce=%s,nc=%s,cnonce=%s,digest-uri=%s,qop=auth,response=%s",
		quoted(p.user), quoted(p.realm), quoted(p.nonce), nonceCount, quoted(p.cnonce), quoted(p.uri),
		p.response("AUTHENTICATE")), false, nil
}

// proof has the values from which both sides compute their responses.
type proof struct {
	user, realm, password string
	nonce, cnonce, uri    string
	authzid               string
	hasAuthzid            bool
}

// matches reports whether a client's response proves that it knows the password.
func (p *proof) matches(response string) bool {
	return subtle.ConstantTimeCompare([]byte(p.response("AUTHENTICATE")), []byte(response)) == 1
}

// response computes the response of RFC 2831, section 2.1.2.1. For the server's proof the
// method is empty.
func (p *proof) response(method string) string {
	identity := toLatin1(p.user) + ":" + toLatin1(p.realm) + ":" + toLatin1(p.password)
	secret := md5.Sum([]byte(identity)) //nolint:gosec // see above
	a1 := string(secret[:]) + ":" + p.nonce + ":" + p.cnonce
	if p.hasAuthzid {
		a1 += ":" + p.authzid
	}
	return hexMD5(hexMD5(a1) + ":" + p.nonce + ":" + nonceCount + ":" + p.cnonce + ":auth:" + hexMD5(method+":"+p.uri))
}

func hexMD5(s string) string {
	sum := md5.Sum([]byte(s)) //nolint:gosec // see above
	return hex.EncodeToString(sum[:])
}
