package config

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// ReadClientLogin returns the user and the password in the section Client of an application's JAAS file.
func ReadClientLogin(file string) (user, password string, err error) {
	const section = "Client"
	text, err := readFile(file)
	if err != nil {
		return "", "", err
	}
	modules, err := parseJAAS(file, section, text, nil)
	if _, missing := errors.AsType[missingSectionError](err); err != nil && !missing {
		return "", "", err
	}
	login, err := credentialsIn(file, section, modules)
	return login.User, login.Password, err
}

// credentialsIn returns the first user and password in the modules of a section.
func credentialsIn(file, section string, modules []jaasModule) (sasl.Credentials, error) {
	var problems Problems
	for _, m := range modules {
		if m.class == kerberosLoginModule {
			problems.add(file, m.line, "", "a login with Kerberos cannot be repeated",
				"connect such clients directly to the servers")
			return sasl.Credentials{}, problems
		}
		if password, found := m.options["password"]; found && m.options["username"] != "" {
			return sasl.Credentials{User: m.options["username"], Password: password}, nil
		}
	}
	problems.add(file, 0, "", "there is no section "+section+" with a username and a password",
		"write "+section+" { "+digestLoginModule+` required username="NAME" password="PASSWORD"; };`)
	return sasl.Credentials{}, problems
}
