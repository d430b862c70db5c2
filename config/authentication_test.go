package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const jaasFile = "Server {\n" + digestLoginModule + " required\nuser_bob=\"pw\";\n};\n"

const krbFile = "Server {\n" + kerberosLoginModule + " required keyTab=\"zk.keytab\" principal=\"zookeeper/h@R\";\n};\n"

func TestAuthenticationInTOML(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "server.toml")
	text := "enforce_auth = [\"sasl\", \"x509\"]\nensemble_names = [\"a\"]\n[sasl]\nsuper_password = \"s\"\n" +
		"jaas_file = \"jaas.conf\"\n[sasl.users]\n" +
		"al = \"x\"\n\"with.dot\" = \"y\"\n[x509]\nenabled = true\nsuper_user = \"CN=admin\"\n"
	for name, content := range map[string]string{path: text, filepath.Join(dir, "jaas.conf"): jaasFile} {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	}
	c, err := Load(path)
	require.NoError(t, err)
	if want := map[string]string{"al": "x", "with.dot": "y", "bob": "pw", "super": "s"}; !maps.Equal(c.SASL.Passwords(),
		want) {
		t.Errorf("users %q, want %q", c.SASL.Passwords(), want)
	}
	if !slices.Equal(c.EnforceAuth, []string{"sasl", "x509"}) || !c.SASL.Known() || !c.X509.Enabled ||
		!slices.Equal(c.X509.SuperUsers, Subjects{"CN=admin"}) {
		t.Errorf("got %+v", c)
	}
	// The message must name the JAAS file, which has the mistake.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "jaas.conf"), []byte("Server {\n x"), 0o600))
	if _, err := Load(path); err == nil || !strings.Contains(err.Error(), filepath.Join(dir, "jaas.conf")+":2: ") {
		t.Errorf("a broken JAAS file: got %v", err)
	}
	err = os.WriteFile(filepath.Join(dir, "jaas.conf"), []byte(strings.Replace(jaasFile, "bob", "al", 1)),
		0o600)
	require.NoError(t, err)
	if _, err := Load(path); err == nil || !strings.Contains(err.Error(),
		`"user_al": this user is also in sasl.users; remove one`) {
		t.Errorf("a user in two places: got %v", err)
	}
}

func TestAuthenticationMistakesInTOML(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"id = 1\nenforce_auth = [\"nonesuch\"]",
			`f:2: "nonesuch": unknown authentication scheme; use sasl or x509`},
		{"enforce_auth = [\"sasl\"]",
			`f:1: "sasl": sasl is enforced, but there are no users; set sasl.users or sasl.jaas_file`},
		{"enforce_auth = [\"x509\"]", `f:1: "x509": x509 is enforced but not enabled; set x509.enabled`},
		{"ensemble_names = [\"a\"]\nenforce_auth = [\"ensemble\"]",
			`f:2: "ensemble": scheme ensemble provides no identity`},
		{"enforce_auth = [\"sasl\"]\n[sasl]\nallow_failed = true\nusers = { bob = \"secret\" }",
			`f:3: "sasl.allow_failed = true": failed logins cannot be allowed`},
		{"[sasl.users]\nbob = 5", `f:2: "sasl.users": not a table of strings; write a table like { bob = "password" }, with quotes around each password, and around a name that has a dot`},
		{"[sasl]\nusers = \"secret\"", `f:2: "sasl.users": not a table`},
		{"[sasl]\nusers = { \"bob@secret\" = \"secret2\" }",
			`f:2: "sasl.users.bob@secret": user names cannot contain @ or /`},
		{"[sasl]\nsuper_password = 5", `f:2: "sasl.super_password": not a string`},
		{"[x509]\nsuper_user = [\"CN=al\", \"bob\"]", `f:2: "bob": not the subject of a certificate`},
		{"[x509]\nsuper_user = \"admin\"", `f:2: "admin": not the subject of a certificate`},
		{"[sasl]\nkeytab = \"k\"",
			`f:2: "sasl.principal = ": sasl.keytab needs the server's principal; write it like zookeeper/`},
		{"[sasl]\nuser = \"x\"", `f:2: "sasl.user": unknown key; did you mean sasl.users?`},
	} {
		_, err := parse("f", []byte(test.text))
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "secret2") {
			t.Errorf("%q: got %v, want %s", test.text, err, test.want)
		}
	}
}

// parseZooCfgWith reads a zoo.cfg that consists of two valid lines and the given ones.
func parseZooCfgWith(lines string) (*Config, []Problem, error) {
	c, _, warnings, err := parseZooCfg("z", []byte("dataDir=/data\nclientPort=2181\n"+lines),
		readerOf(map[string]string{"jaas.conf": jaasFile, "etc/krb.conf": krbFile}))
	return c, warnings, err
}

func TestAuthenticationInZooCfg(t *testing.T) {
	class := func(name string) string { return authPackage + name + "AuthenticationProvider\n" }
	c, warnings, err := parseZooCfgWith("authProvider.1=" + class("SASL") + "authProvider.x509=" + class("X509") +
		"authProvider.3=" + class("Ensemble") +
		"ensembleAuthName=a, b\njava.security.auth.login.config=jaas.conf\nenforce.auth.enabled=true\n" +
		"enforce.auth.schemes=sasl, digest\n" +
		"superUser=bob\nsuperUser.1=al\nX509AuthenticationProvider.superUser=CN=admin\nX509AuthenticationProvider.superUser.2=CN=al,O=x\n" +
		"SASLAuthenticationProvider.superPassword=s\n")
	if err != nil || len(warnings) > 0 {
		t.Fatalf("%v, %v", warnings, err)
	}
	if want := map[string]string{"bob": "pw", "super": "s"}; !maps.Equal(c.SASL.Passwords(), want) || !c.SASL.Enabled {
		t.Errorf("users %q, want %q", c.SASL.Passwords(), want)
	}
	if !slices.Equal(c.EnforceAuth, []string{"sasl", "digest"}) ||
		!slices.Equal(c.SASL.SuperUsers, []string{"bob", "al"}) || !slices.Equal(c.X509.SuperUsers, Subjects{"CN=admin", "CN=al,O=x"}) ||
		!slices.Equal(c.EnsembleNames, []string{"a", "b"}) || !c.X509.Enabled {
		t.Errorf("got %+v", c)
	}
	c, _, err = parseZooCfgWith("DigestAuthenticationProvider.enabled=false\n4lw.commands.whitelist=srvr,status")
	if err != nil || c.DigestEnabled || !slices.Equal(c.FourLetterWords, []string{"srvr"}) {
		t.Errorf("got digest %v, words %q, %v", c.DigestEnabled, c.FourLetterWords, err)
	}
	c, _, err = parseZooCfgWith("java.security.auth.login.config=etc/krb.conf\nkerberos.removeRealmFromPrincipal=true\n")
	if err != nil || c.SASL.Keytab != filepath.Join("etc", "zk.keytab") || c.SASL.Principal != "zookeeper/h@R" ||
		!c.SASL.RemoveRealm || c.SASL.RemoveHost || !c.SASL.Known() {
		t.Errorf("Kerberos: got %+v, %v", c.SASL, err)
	}
	c, _, err = parseZooCfgWith("enforce.auth.enabled=false\nenforce.auth.schemes=nonesuch\nauthProvider.3=" +
		class("Ensemble"))
	if err != nil || c.EnforceAuth != nil || !slices.Equal(c.EnsembleNames, []string{"*"}) {
		t.Errorf("nothing enforced: got %q, %q, %v", c.EnforceAuth, c.EnsembleNames, err)
	}
	c, _, err = parseZooCfgWith("java.security.auth.login.config=jaas.conf\nsessionRequireClientSASLAuth=true\n" +
		"allowSaslFailedClients=false\n")
	if err != nil || !slices.Equal(c.EnforceAuth, []string{"sasl"}) {
		t.Errorf("a required login: got %q, %v", c.EnforceAuth, err)
	}
}

func TestAuthenticationMistakesInZooCfg(t *testing.T) {
	for _, test := range []struct{ lines, want string }{
		{"DigestAuthenticationProvider.enabled=false\nenforce.auth.enabled=true\nenforce.auth.schemes=digest\n",
			`z:5: "digest": digest is enforced but not enabled`},
		{"enforce.auth.enabled=true\n",
			`z:3: "enforce.auth.enabled=true": authentication is enforced without a scheme; write enforce.auth`},
		{"enforce.auth.enabled=true\nenforce.auth.schemes=digest,nonesuch\n",
			`z:4: "nonesuch": unknown authentication scheme; use sasl or x509`},
		{"sessionRequireClientSASLAuth=true\n",
			`z:3: "sessionRequireClientSASLAuth=true": SASL is required, but there are no users`},
		{"java.security.auth.login.config=none.conf\n",
			`z:3: "java.security.auth.login.config=none.conf": cannot read the JAAS file`},
	} {
		if _, _, err := parseZooCfgWith(test.lines); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: got %v, want %s", test.lines, err, test.want)
		}
	}
	for _, test := range []struct{ lines, want string }{
		{"X509AuthenticationProvider.superUser.old=CN=al\n", "does not end in a number"},
		{"X509AuthenticationProvider.superUser=admin\n", `there is no super user, because no client can have this name; write it like "CN=admin`},
		{"DigestAuthenticationProvider.superDigest=secret\n", "there is no super user"},
		{"client.portUnification=true\n", "no effect without a certificate"},
		{"requireClientAuthScheme=sasl\n", "to require logins, write sessionRequireClientSASLAuth=true"},
		{"4lw.commands.whitelist=srvr,status\n", `"status" is not a four-letter word and is ignored`},
		{"ensembleAuthName=a\n", "ignored without the authentication provider; write authProvider.1="},
		{"authProvider.7=com.example.Own\n", "unsupported class"},
		{"java.security.auth.login.config=jaas.conf\nsasl.serverconfig=Other\n", "section Other is missing, so no client can log in"},
	} {
		_, warnings, err := parseZooCfgWith(test.lines)
		if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0].String(), "z:3: ") ||
			!strings.Contains(warnings[0].String(), test.want) {
			t.Errorf("%q: got %v, %v, want %s", test.lines, warnings, err, test.want)
		}
	}
}
