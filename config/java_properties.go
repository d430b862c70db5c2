package config

import (
	"errors"
	"io/fs"
	"net/url"
	"os"
	"strings"
)

// javaProperties are Java's system properties, by name.
type javaProperties map[string]property

// systemProperties returns what the options like -Da=b define. The last one wins.
func systemProperties(options []property) javaProperties {
	all := javaProperties{}
	for _, p := range options {
		if name, defined := strings.CutPrefix(p.key, "-D"); defined {
			all[name] = p
		}
	}
	return all
}

// lookUp returns a system property. It also knows the properties that Java sets itself and that have the same meaning
// here, such as user.home.
func (all javaProperties) lookUp(name string) (value string, found bool) {
	if p, defined := all[name]; defined {
		return p.value, true
	}
	var err error
	switch name {
	case "/", "file.separator":
		value = string(os.PathSeparator)
	case "user.home":
		value, err = os.UserHomeDir()
	case "user.dir":
		value, err = os.Getwd()
	default:
		return "", false
	}
	return value, err == nil
}

// expand replaces each ${name} in a text, as Java does in JAAS files. It reports whether all names are defined.
func (all javaProperties) expand(text string) (expanded string, ok bool) {
	var b strings.Builder
	for {
		before, rest, opened := strings.Cut(text, "${")
		name, after, closed := strings.Cut(rest, "}")
		if !opened || !closed {
			return b.String() + text, true
		}
		value, found := all.lookUp(name)
		if strings.HasPrefix(name, "{") { // Java keeps ${{name}}
			value = "${" + name + "}"
			found = true
		}
		if !found || b.Len() > fileBytesMax {
			return "", false
		}
		b.WriteString(before + value)
		text = after
	}
}

// javaTrustKey names the JVM's own trust store. Other properties of that store begin with it.
const javaTrustKey = "javax.net.ssl.trustStore"

// defaultTrust applies the JVM's own trust store (javax.net.ssl.trustStore), which ZooKeeper uses if its settings name
// none. Ignoring that store would make the server trust every public CA. However, if the store's file does not exist,
// the server does trust every public CA, as Java does, and defaultTrust returns a warning.
func (all javaProperties) defaultTrust(c *Certificates, read func(string) ([]byte, error)) (warnings Problems) {
	store := all[javaTrustKey]
	if c.Trusted != "" || store.value == "" {
		return nil
	}
	if _, err := read(store.value); errors.Is(err, fs.ErrNotExist) {
		warnings.add(store.file, store.line, store.shown(), "this file does not exist, so all public authorities are trusted, as in Java",
			"correct or remove the option")
		return warnings
	}
	c.Trusted = store.value
	c.TrustedPassword = all[javaTrustKey+"Password"].value
	c.TrustedPasswordFile = ""
	return nil
}

// jaasPath returns the file that a value of jaasKey names. Java also takes a URL, and a second equals sign for "this file only".
func jaasPath(value string, properties javaProperties) string {
	value = strings.TrimPrefix(value, "=")
	if expanded, ok := properties.expand(value); ok {
		value = expanded
	}
	u, err := url.Parse(value)
	if err != nil || u.Scheme != "file" {
		return value
	}
	return u.Opaque + u.Path
}
