package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ZooClient has the settings with which ZooKeeper's shell would connect.
type ZooClient struct {
	User, Password string // for SASL; empty for no login
	Secure         bool
	TLS            Certificates
	AnyHost        bool // the servers' certificates need not name their hosts
	FrameBytes     int  // 0 for the default
	Warnings       Problems
}

// clientVariables are the environment variables from which zkCli.sh gets its Java options, in the order in which they
// apply.
var clientVariables = []string{toolOptions, launcherOptions, "CLIENT_JVMFLAGS", "JVMFLAGS", lastOptions}

// isClientSetting reports whether an option like -Da has an effect on ZooKeeper's shell.
func isClientSetting(option string) bool {
	for _, prefix := range []string{jaasKey, "zookeeper.client.secure", "zookeeper.ssl.", "zookeeper.sasl.client", javaTrustKey, "jute.maxbuffer"} {
		if strings.HasPrefix(option, "-D"+prefix) {
			return !strings.HasPrefix(option, "-Dzookeeper.ssl.quorum.")
		}
	}
	return false
}

// LoadZooClient reads the settings of zkCli.sh from the environment, from zookeeper-env.sh and java.env in dir, and from the file
// of -client-configuration, which may be "".
func LoadZooClient(dir, file string) (*ZooClient, error) {
	c, err := loadZooClient(dir, file, true)
	if c != nil && c.Secure {
		return loadZooClient(dir, file, false)
	}
	return c, err
}

// mentionsTLS matches a line of a script that has the option for TLS, and is not a comment.
var mentionsTLS = regexp.MustCompile(`(?m)^\s*[^#\s].*client\.secure`)

// loadZooClient reads the settings once. See javaEnvironment for withoutStores.
func loadZooClient(dir, file string, withoutStores bool) (*ZooClient, error) {
	c := &ZooClient{}
	e := &javaEnvironment{zoocfg: filepath.Join(dir, "zoo.cfg"), dir: dir, client: true, lookUp: os.LookupEnv, withoutStores: withoutStores}
	e.read = func(name string) ([]byte, error) {
		text, err := readFile(name)
		if !errors.Is(err, fs.ErrPermission) {
			return text, err
		}
		// A file that this user may not read is usually meant for the server. Go on without it, as ZooKeeper's shell
		// does.
		if !slices.ContainsFunc(c.Warnings, func(p Problem) bool { return p.File == name }) {
			c.Warnings.add(name, 0, "", "this user cannot read the file, so its settings have no effect", "")
		}
		return nil, fs.ErrNotExist
	}
	options, _, evalErr := e.evaluate(true)
	// Ignore unevaluable files only if they cannot turn TLS on. A missing login merely gives the shell fewer rights,
	// but missing encryption would expose its data.
	mayEncrypt := !withoutStores || slices.ContainsFunc(e.texts, mentionsTLS.MatchString)
	if evalErr != nil && !mayEncrypt {
		c.Warnings.add(evalErr.File, evalErr.Line, shownCommand(evalErr.Text), "the shell ignores the files in "+dir+": "+evalErr.Why,
			"if it must log in, export CLIENT_JVMFLAGS or use --auth")
		e.withoutFiles = true
		options, _, evalErr = e.evaluate(true)
	}
	if evalErr != nil {
		return nil, evalProblem(evalErr, "or use 'zabkeeper cli', which does not read this")
	}
	settings := systemProperties(options)
	if file != "" {
		text, err := readFile(file)
		if err != nil {
			return nil, fmt.Errorf("-client-configuration: %w", err)
		}
		for _, p := range parseProperties(text) {
			p.file = file
			settings[p.key] = p
		}
	}
	if size := integerRule.read(settings["jute.maxbuffer"].value); size != nil {
		c.FrameBytes = int(size.(int64))
	}
	if err := c.readLogin(settings); err != nil { // ZooKeeper's shell goes on without a login, too
		jaas := settings[jaasKey]
		c.Warnings.add(jaas.file, jaas.line, "", "the shell does not log in with the JAAS file: "+err.Error(), "")
	}
	return c, c.readTLS(settings)
}

// readLogin reads the SASL login from the JAAS file that the settings name. It returns an error if that login is
// impossible.
func (c *ZooClient) readLogin(settings javaProperties) error {
	jaas := settings[jaasKey]
	if enabled, set := settings["zookeeper.sasl.client"]; jaas.value == "" || set && !strings.EqualFold(enabled.value, "true") {
		return nil
	}
	file := jaasPath(jaas.value, settings)
	text, err := readFile(file)
	if err != nil {
		return err
	}
	named := settings["zookeeper.sasl.clientconfig"].value
	modules, err := parseJAAS(file, cmp.Or(named, "Client"), text, settings)
	// A file without the default section Client is meant only for the server, so the shell does not log in.
	if _, missing := errors.AsType[missingSectionError](err); missing && named == "" {
		return nil
	}
	if err != nil {
		return err
	}
	for _, m := range modules {
		if m.class == kerberosLoginModule {
			return Problems{{
				File: file,
				Line: m.line,
				What: "Kerberos is not supported",
				Fix:  "use ZooKeeper's own shell, or log in as another user with --auth",
			}}
		}
		if user := m.options["username"]; user != "" {
			c.User = user
			c.Password = m.options["password"]
			return nil
		}
	}
	return Problems{{File: file, What: "the section for clients has no username", Fix: "add it, or log in with --auth"}}
}

func (c *ZooClient) readTLS(settings javaProperties) error {
	isTrue := func(key string) bool { return strings.EqualFold(strings.TrimSpace(settings[key].value), "true") }
	c.Secure = isTrue("zookeeper.client.secure")
	if !c.Secure {
		return nil
	}
	ssl := func(key string) string { return settings["zookeeper.ssl."+key].value }
	c.TLS = Certificates{Certificate: ssl("keyStore.location"), Password: ssl("keyStore.password"), PasswordFile: ssl("keyStore.passwordPath"),
		Trusted: ssl("trustStore.location"), TrustedPassword: ssl("trustStore.password"), TrustedPasswordFile: ssl("trustStore.passwordPath")}
	roles := Roles{DialCertificate: ssl("client.keyStore.location"), DialPassword: ssl("client.keyStore.password"),
		DialPasswordFile: ssl("client.keyStore.passwordPath")}
	c.TLS = *roles.dialing(c.TLS)
	c.Warnings = append(c.Warnings, settings.defaultTrust(&c.TLS, readFile)...)
	c.AnyHost = ssl("hostnameVerification") != "" && !isTrue("zookeeper.ssl.hostnameVerification")
	if versions := cmp.Or(ssl("enabledProtocols"), ssl("protocol")); strings.Contains(versions, "TLSv1.3") && !strings.Contains(versions, "TLSv1.2") {
		c.TLS.VersionMin = "1.3"
	}
	c.TLS.Ciphers = splitList(ssl("ciphersuites"))
	var refused Problems
	for _, key := range []string{"zookeeper.ssl.crl", "zookeeper.ssl.ocsp"} {
		if p := settings[key]; isTrue(key) {
			refused.add(p.file, p.line, p.shown(), "this shell does not check whether certificates were revoked", "remove it")
		}
	}
	if p := settings["zookeeper.ssl.context.supplier.class"]; p.value != "" {
		refused.add(p.file, p.line, p.shown(), "certificates cannot come from a Java class", "use --ca and --cert instead")
	}
	return refused.orNil()
}
