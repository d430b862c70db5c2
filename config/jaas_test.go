package config

import (
	"maps"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"

	"github.com/stretchr/testify/require"
)

func TestReadJAAS(t *testing.T) {
	text := `// users
# more of them
Client { x.Y required a="b"; };
Server {
  /* the module
     of ZooKeeper */
  org.apache.zookeeper.server.auth.DigestLoginModule required
  debug=true
  user_super="admin \"pw\""
  user_bob = "p;}w" ; // done
};`
	login, err := readJAAS("jaas.conf", "Server", []byte(text), nil)
	if want := map[string]string{"super": `admin "pw"`, "bob": "p;}w"}; err != nil || !maps.Equal(login.users, want) {
		t.Errorf("got %+v, %v, want %q", login, err, want)
	}
	text = "Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"/etc/zk.keytab\" " +
		"storeKey=true principal=\"zookeeper/h@R\"; };"
	login, err = readJAAS("jaas.conf", "Server", []byte(text), nil)
	if err != nil || login.keytab != "/etc/zk.keytab" || login.principal != "zookeeper/h@R" || len(login.users) > 0 {
		t.Errorf("Kerberos: got %+v, %v", login, err)
	}
}

func TestJAASMistakes(t *testing.T) {
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required "
	for _, test := range []struct{ text, want string }{
		{"", "jaas: section Server is missing"},
		{"Client { a.B required x=y; };", "section Server is missing"},
		{"Server { " + module + "; };", "this section has no users"},
		{"\nServer {\n" + module + `user_="x"; };`, `jaas:3: "user_": the user's name is missing`},
		{"Server { " + module + `user_a="${secret}"; };`, "a ${property} that is not defined"},
		{"Server { " + module + `user_a=top@secret; };`, `"=" is missing here`},
		{"Server { " + module + `user_a="top"secret"; };`, "closing quote"},
		{"Server { " + module + `user_a "secret"; };`, `"=" is missing here`},
		{"Server " + module, `"{" is missing here`},
		{"Server { " + module + `user_a="secret"; } Client {`, `";" is missing`},
		{"Server { " + module + `user_a="secret";`, "ends inside a section"},
		{"Server { " + module + "user_a=\"secret\n\"; };", "jaas:1: the closing quote is missing"},
		{"Server { " + module + `user_a="secret"; }; Server { ` + module + `user_b="secret"; };`, "twice"},
	} {
		_, err := readJAAS("jaas", "Server", []byte(test.text), nil)
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %s", test.text, err, test.want)
		}
	}
}

// TestJAASFilesThatJavaReads: in each, ZooKeeper finds ann with the password pw.
func TestJAASFilesThatJavaReads(t *testing.T) {
	const kafka = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	for _, test := range []struct{ path, text, warning string }{
		{"/jaas", "Server { " + kafka + `username="boss" password="other" user_ann="pw"; };`, ""},
		{"file:/jaas", `"Server" { ` + kafka + `user_ann=pw; };`, ""},
		{"file:///jaas", "Server { " + kafka + `user_ann="${first}w"; };`, ""},
		{"=/jaas", "Server { " + kafka + `user_ann="old" user_ann="pw"; };`, "appears twice"},
		{"${/}jaas", `Server { com.example.Module optional user_ann="pw" other="${undefined}"; };`, "is not run"},
	} {
		flags, _, _ := javaFlags("/zoo.cfg", nil, "JVMFLAGS=-Dfirst=p -D"+jaasKey+"="+test.path)
		c, _, warnings, err := newZooCfg("/zoo.cfg").parse([]byte("dataDir=/d\nclientPort=1\n"), readerOf(map[string]string{"/jaas": test.text}), flags)
		if err != nil || !maps.Equal(c.SASL.Users, map[string]string{"ann": "pw"}) {
			t.Errorf("%s %s: got %+v, %v", test.path, test.text, c, err)
		}
		if text := Problems(warnings).Error(); (text == "") != (test.warning == "") || !strings.Contains(text, test.warning) {
			t.Errorf("%s: warnings %q, want %q", test.text, text, test.warning)
		}
	}
}

func FuzzJAAS(f *testing.F) {
	f.Add(`Server { a.B required user_a="b"; };`)
	f.Add("Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a=\"b\\\"\"; }; /* ")
	f.Fuzz(func(t *testing.T, text string) {
		var login *jaasLogin
		var err error
		if n := allocation.Bytes(func() {
			login, err = readJAAS("jaas", "Server",
				[]byte(text), nil)
		}); n > allocationCeiling(len(text)) {
			t.Errorf("%d bytes allocated for an input of %d", n, len(text))
		}
		if (err == nil) != (login != nil) || login != nil && len(login.users) == 0 && login.keytab == "" {
			t.Errorf("%+v, %v", login, err)
		}
	})
}

func TestJAASEscapesAreThoseOfJava(t *testing.T) {
	for written, want := range map[string]string{
		`\a\b\v\t\q\8`: "\a\b\v\tq8",
		`x\7k\1`:       "x\ak\x01",
		`\1011\477`:    "A1'7",
		`\351\\101`:    `é\101`,
	} {
		jaas := `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="` + written + `"; };`
		c, _, _, err := parseZooCfg("z", []byte("dataDir=/data\nclientPort=2181\n"+jaasKey+"=j"), readerOf(map[string]string{"j": jaas}))
		require.NoError(t, err)
		require.Equal(t, want, c.SASL.Passwords()["app"])
	}
}
