package authtolocal

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShortName(t *testing.T) {
	for _, test := range []struct{ rules, principal, want string }{
		{`DEFAULT`, "bob/host@R", "bob"},
		{`DEFAULT`, "bob@S", ""},
		{`RULE:[1:$1]`, "bob@S", "bob"},
		{`RULE:[1:$1]`, "bob/host@S", ""},
		{`RULE:[1:$1]()`, "bob@S", ""},
		{`RULE:[1:$1](b|o)`, "bob@S", ""},
		{`RULE:[1:$1@$0] DEFAULT`, "bob@R", ""},
		{`RULE:[2:$1@$0]([nd][n]@R)s/.*/hdfs/DEFAULT`, "nn/host@R", "hdfs"},
		{`RULE:[2:$1@$0]([nd][n]@R)s/.*/hdfs/DEFAULT`, "rm/host@R", "rm"},
		{`RULE:[1:$1@$0](.*@\QA.B\E$)s/@\QA.B\E$//`, "bob@A.B", "bob"},
		{`RULE:[1:$1@$0](.*@\QA.B\E$)s/@\QA.B\E$//`, "bob@AxB", ""},
		{`RULE:[1:$1]s/b/x/`, "bob@S", "xob"},
		{`RULE:[1:$1]s/b/x/g`, "bob@S", "xox"},
		{`RULE:[1:$1]s/(b)(o)/$2x$11\$\1/`, "bob@S", "oxb1$1b"},
		{`RULE:[2:$1-$2]`, "$2/host@S", "$2-host"},
	} {
		rules, err := Parse(test.rules)
		require.NoError(t, err)
		components, realm, _ := strings.Cut(test.principal, "@")
		name, ok := rules.ShortName(strings.Split(components, "/"), realm, "R")
		if ok != (test.want != "") || ok && name != test.want {
			t.Errorf("%s with %s: got %q, %t, want %q", test.principal, test.rules, name, ok, test.want)
		}
	}
}

func TestUnreadableRules(t *testing.T) {
	for _, text := range []string{
		`default`, `DEFAULT,DEFAULT`, `RULE:[:$1]`, `RULE:[1:$2]`, `RULE:[1:$]`, `RULE:[1:$1]s/a/b/L`, `RULE:[1:$1]((a|b)c)`,
		`RULE:[1:$1]([a-z&&b])`, `RULE:[1:$1]([[:alpha:]])`, `RULE:[1:$1](a*+)`, `RULE:[1:$1]s/(?!a)b//`, `RULE:[1:$1]s/(a)\11//`,
		`RULE:[1:$1]s/a/$1/`, `RULE:[1:$1]s/a/$/`, `RULE:[1:$1]s/a/\/`, `RULE:[1:$1]s/.*/a/g`,
	} {
		rules, err := Parse("DEFAULT " + text)
		require.Error(t, err, text)
		require.Empty(t, rules, text)
	}
}
