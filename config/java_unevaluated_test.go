package config

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func TestSettingsInZkEnvAreNamed(t *testing.T) {
	const login = "-Dzookeeper.sessionRequireClientSASLAuth=true"
	home := t.TempDir()
	for _, test := range []struct {
		zkEnv, javaEnv     string
		warnings, mistakes int
	}{
		{zkEnv: `export SERVER_JVMFLAGS="-Xmx${ZK_SERVER_HEAP}m -Dzookeeper.log.dir=/log $SERVER_JVMFLAGS"`},
		{zkEnv: `export SERVER_JVMFLAGS="$SERVER_JVMFLAGS ` + login + `"`, mistakes: 1},
		{zkEnv: `JVMFLAGS="` + login + `"; export JVMFLAGS`, mistakes: 1},
		{zkEnv: "JVMFLAGS=" + login, javaEnv: "JVMFLAGS=" + login},
		{zkEnv: "# JVMFLAGS=" + login},
		{zkEnv: "JVMFLAGS=-Dzookeeper.ssl.keyStore.password=sesame", warnings: 1},
		{zkEnv: "export CLIENT_JVMFLAGS=-Djava.security.auth.login.config=/client.conf"},
	} {
		for bin, environment := range map[string]string{"bin": "", "links": "ZOOBINDIR=" + filepath.Join(home, "links")} {
			scripts := map[string]string{
				filepath.Join(home, bin, "zkEnv.sh"):    test.zkEnv,
				filepath.Join(home, "conf", "java.env"): test.javaEnv,
			}
			_, warnings, mistakes := javaFlags(filepath.Join(home, "conf", "zoo.cfg"), scripts, environment)
			if len(warnings) != test.warnings || len(mistakes) != test.mistakes {
				t.Errorf("%s in %s: got the warnings %v and the mistakes %v", test.zkEnv, bin, warnings, mistakes)
			}
			if strings.Contains(warnings.Error(), "sesame") {
				t.Errorf("the password is in %v", warnings)
			}
		}
	}
}

func TestUnreadableZkEnvIsNamed(t *testing.T) {
	e := &javaEnvironment{zoocfg: filepath.Join(t.TempDir(), "zoo.cfg")}
	e.lookUp = func(string) (string, bool) { return "", false }
	e.read = func(file string) ([]byte, error) {
		if filepath.Base(file) == "zkEnv.sh" {
			return nil, fs.ErrPermission
		}
		return nil, fs.ErrNotExist
	}
	_, warnings, mistakes := e.flags()
	if !strings.Contains(warnings.Error(), "zkEnv.sh") || len(mistakes) > 0 {
		t.Errorf("got the warnings %v and the mistakes %v, want a warning about zkEnv.sh", warnings, mistakes)
	}
}
