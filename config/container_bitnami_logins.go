package config

import (
	"errors"
	"fmt"
	"path"
	"strings"
)

// Bitnami's switches for the logins of clients, and for those between servers.
const (
	clientAuthSwitch = "ZOO_ENABLE_AUTH"
	serverAuthSwitch = "ZOO_ENABLE_QUORUM_AUTH"
)

// The variables that depend on each switch.
var (
	clientUserVariables = []string{"ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS"}
	serverUserVariables = []string{
		"ZOO_QUORUM_SERVER_USERS",
		"ZOO_QUORUM_SERVER_PASSWORDS",
		"ZOO_QUORUM_LEARNER_USER",
		"ZOO_QUORUM_LEARNER_PASSWORD",
	}
)

// bitnamiLogins writes the settings and the JAAS file for both switches. It makes the logins of clients mandatory.
// Bitnami's image instead lets everyone connect, but gives the root znode to the users.
func (e *containerEnvironment) bitnamiLogins(c *Container) error {
	var mistakes []error
	origin := ""
	if e.isSwitchedOn(c, serverAuthSwitch, serverUserVariables) {
		origin = serverAuthSwitch
		for _, key := range serverLoginKeys {
			e.writeSetting(key, "true", origin)
		}
		mistakes = append(mistakes, e.addUsers(c, "QuorumServer", origin, "ZOO_QUORUM_SERVER"), e.addLearner(c))
	}
	if e.isSwitchedOn(c, clientAuthSwitch, clientUserVariables) {
		origin = clientAuthSwitch
		e.writeSetting("sessionRequireClientSASLAuth", "true", origin)
		mistakes = append(mistakes, e.addUsers(c, "Server", origin, "ZOO_SERVER"))
	}
	if origin != "" {
		c.JAASFile = path.Join(c.Data, "jaas.conf")
		e.writeSetting(jaasKey, c.JAASFile, origin)
	}
	return errors.Join(mistakes...)
}

// addUsers adds a section with the users in PREFIX_USERS and PREFIX_PASSWORDS to the JAAS file.
func (e *containerEnvironment) addUsers(c *Container, section, origin, prefix string) error {
	users := splitBitnamiList(e.get(prefix+"_USERS", ""))
	passwords := splitBitnamiList(e.get(prefix+"_PASSWORDS", ""))
	if len(users) == 0 || len(users) != len(passwords) {
		return fmt.Errorf("%s: %s_USERS has %d users, but %s_PASSWORDS has %d passwords; give every user one",
			origin, prefix, len(users), prefix, len(passwords))
	}
	var options []property
	for i, user := range users {
		options = append(options, property{key: userOption + user, value: passwords[i]})
	}
	c.JAAS += digestSection(section, options)
	return nil
}

// addLearner adds the login with which this server calls the others to the JAAS file.
func (e *containerEnvironment) addLearner(c *Container) error {
	user := e.get("ZOO_QUORUM_LEARNER_USER", "")
	password := e.get("ZOO_QUORUM_LEARNER_PASSWORD", "")
	if user == "" || password == "" {
		return errors.New(serverAuthSwitch + ": this server has no login for the others; " +
			"set ZOO_QUORUM_LEARNER_USER and ZOO_QUORUM_LEARNER_PASSWORD")
	}
	login := []property{{key: "username", value: user}, {key: "password", value: password}}
	c.JAAS += digestSection("QuorumLearner", login)
	return nil
}

// digestSection returns a section of a JAAS file for logins with passwords.
func digestSection(name string, options []property) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	lines := []string{name + " {", digestLoginModule + " required"}
	for _, option := range options {
		lines = append(lines, option.key+`="`+quote.Replace(option.value)+`"`)
	}
	return strings.Join(lines, "\n") + ";\n};\n"
}
