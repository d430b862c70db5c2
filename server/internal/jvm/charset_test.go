package jvm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCharset(t *testing.T) {
	java17, withoutLocales, java21 := runtime{true, true}, runtime{true, false}, runtime{}
	for _, test := range []struct {
		runtime                  runtime
		variables, options, want string
	}{
		{java17, "LANG=en_US.UTF-8", "", ""},
		{java17, "LANG=C LC_CTYPE=C.utf8", "", ""},
		{java17, "LANG=C.UTF-8 LC_ALL=de_DE", "", "the character set of LC_ALL=de_DE"},
		{withoutLocales, "", "", "ASCII (the locale C)"},
		{withoutLocales, "LANG=en_US.UTF-8", "", "ASCII (the locale C)"},
		{withoutLocales, "LANG=C", "-Dfile.encoding=GBK -Dfile.encoding=UTF8", ""},
		{withoutLocales, "JAVA_TOOL_OPTIONS=-Dfile.encoding=UTF-8", "", ""},
		{java21, "LANG=C", "", ""},
		{java21, "LANG=C", "-Dfile.encoding=COMPAT", "ASCII (the locale C)"},
		{java21, "JAVA_TOOL_OPTIONS=-Dfile.encoding=UTF-8", "-Dfile.encoding=GBK", "GBK (-Dfile.encoding)"},
		{java21, "_JAVA_OPTIONS=-Dfile.encoding=UTF-8", "-Dfile.encoding=GBK", ""},
	} {
		environment := map[string]string{}
		for variable := range strings.FieldsSeq(test.variables) {
			name, value, _ := strings.Cut(variable, "=")
			environment[name] = value
		}
		require.Equal(t, test.want, test.runtime.nonUTF8Charset(environment, strings.Fields(test.options)), "%+v", test)
	}
}
