package config

import "errors"

// ReadClientLogin returns the user and the password in the section Client of an application's JAAS file.
func ReadClientLogin(file string) (user, password string, err error) {
	const section = "Client"
	const advice = "write " + section + " { " + digestLoginModule + ` required username="NAME" password="PASSWORD"; };`
	text, err := readFile(file)
	if err != nil {
		return "", "", err
	}
	modules, err := parseJAAS(file, section, text, nil)
	if _, missing := errors.AsType[missingSectionError](err); err != nil && !missing {
		return "", "", err
	}
	for _, m := range modules {
		if m.class == kerberosLoginModule {
			return "", "", Problems{{file, m.line, "", "a login with Kerberos cannot be repeated", "connect such clients directly to the servers"}}
		}
		if password, found := m.options["password"]; found && m.options["username"] != "" {
			return m.options["username"], password, nil
		}
	}
	return "", "", Problems{{file, 0, "", "there is no section " + section + " with a username and a password", advice}}
}
