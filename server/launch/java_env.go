package launch

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
)

// startupForFile returns the startup for a zoo.cfg that is given by its path. In that case ZooKeeper reads the java.env of
// the installation that contains zkServer.sh. Earlier versions of zabkeeper read the java.env next to the zoo.cfg, so
// that file still applies if it has settings.
func (r *envLoader) startupForFile(zoocfg string) (Startup, error) {
	dir := filepath.Dir(zoocfg)
	local := r.withEnvFileDir(Startup{zoocfg: zoocfg}, dir)
	installDir := r.installation.Settings()
	if installDir == "" {
		isSystemDir := slices.ContainsFunc(zkscripts.SystemDirectories, func(system string) bool { return sameFile(system, dir) })
		if !isSystemDir && r.installation.ZkEnv() == "" {
			return local, nil
		}
		return r.sourceEnvFilesIn(local, dir, defaultDirectory)
	}
	installed, err := r.sourceEnvFilesIn(local, installDir, defaultDirectory)
	if sameFile(installDir, dir) {
		return installed, err
	}
	var installedSettings map[string]string
	if err == nil {
		installedSettings, err = installed.javaOptions()
	}
	if err != nil {
		return installed, err
	}
	return chooseInstalledOrLocalEnv(installed, local, installedSettings, installDir)
}

// chooseInstalledOrLocalEnv chooses between the shell files of the installation in installDir, and the local ones next to the zoo.cfg.
func chooseInstalledOrLocalEnv(installed, local Startup, installedSettings map[string]string, installDir string) (Startup, error) {
	localSettings, err := local.javaOptions()
	// Do not ignore local files that cannot be read or parsed, because they may require a login.
	if err != nil {
		return local, err
	}
	envSettings := javaOptionsFromEnvironment(local.zoocfg)
	if maps.Equal(localSettings, envSettings) || maps.Equal(localSettings, installedSettings) {
		return installed, nil
	}
	if maps.Equal(installedSettings, envSettings) {
		return local, nil
	}
	conflict := fmt.Sprintf("java.env or zookeeper-env.sh has settings both in %s and in %s", installDir, filepath.Dir(local.zoocfg))
	if err := checkNotLessStrict(installed, local); err != nil {
		return local, fmt.Errorf("%s, so name the directory with --config; in the first, %w", conflict, err)
	}
	return local.withWarning("%s; using the second, unlike ZooKeeper; name the directory with --config", conflict), nil
}

// checkNotLessStrict returns an error if the second startup would accept a kind of client that the first one refuses.
func checkNotLessStrict(strict, other Startup) error {
	strictSettings, _ := strict.javaOptions() // the server reports the error when it starts
	otherSettings, _ := other.javaOptions()
	if dropsClientCertRequirement(otherSettings, strictSettings) {
		return errRequiresCertificate
	}
	if !mentionsLogins(strictSettings) {
		return nil
	}
	required, err := strict.requiredLogins()
	if err != nil || len(required) == 0 {
		return err
	}
	otherRequired, err := other.requiredLogins()
	if err != nil {
		return err
	}
	isAdded := func(scheme string) bool { return !slices.Contains(required, scheme) }
	if len(otherRequired) == 0 || slices.ContainsFunc(otherRequired, isAdded) {
		return fmt.Errorf("an option requires a login with %s", strings.Join(required, " or "))
	}
	return nil
}

var errRequiresCertificate = errors.New("an option requires a certificate")

// dropsClientCertRequirement reports whether the settings in 'strict' require a certificate from clients or other servers, and
// those in 'other' do not. If 'other' lacks the option clientAuth, it counts as requiring a certificate, because that
// is the default.
func dropsClientCertRequirement(other, strict map[string]string) bool {
	for _, key := range []string{"-Dzookeeper.ssl.clientAuth", "-Dzookeeper.ssl.quorum.clientAuth"} {
		if strings.EqualFold(strict[key], "need") && other[key] != "" && !strings.EqualFold(other[key], "need") {
			return true
		}
	}
	return false
}

// mentionsLogins reports whether Java's options affect which logins are mandatory.
func mentionsLogins(options map[string]string) bool {
	for key := range options {
		if key == "-Dzookeeper.sessionRequireClientSASLAuth" || strings.HasPrefix(key, "-Dzookeeper.enforce.auth.") {
			return true
		}
	}
	return false
}
