package config

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// extraSettings has further lines of zoo.cfg in the official image. In Bitnami's, ZOO_CFG_KEY is the setting KEY.
const extraSettings = "ZOO_CFG_EXTRA"

var officialVariables = []imageVariable{
	{"ZOO_DATA_DIR", "dataDir", "/data"},
	{"ZOO_DATA_LOG_DIR", "dataLogDir", "/datalog"},
	{"ZOO_TICK_TIME", "tickTime", "2000"},
	{"ZOO_INIT_LIMIT", "initLimit", "5"},
	{"ZOO_SYNC_LIMIT", "syncLimit", "2"},
	{"ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", "3"},
	{"ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", "0"},
	{"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60"},
	{"ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true"},
	{"ZOO_ADMINSERVER_ENABLED", "admin.enableServer", ""},
	{"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", ""},
}

func (e *containerEnvironment) official() *Container {
	// If the operator has mounted this file, it takes the place of the variables.
	operatorsFile := path.Join(e.get("ZOO_CONF_DIR", "/conf"), "zoo.cfg")
	c := &Container{File: "zoo.cfg", Own: operatorsFile, Data: e.data,
		Log: e.get("ZOO_DATA_LOG_DIR", e.log), Number: e.get("ZOO_MY_ID", ""), User: 1000}
	for _, v := range officialVariables {
		switch v.key {
		case "dataDir":
			e.writeSetting(v.key, c.Data, v.name)
		case "dataLogDir":
			e.writeSetting(v.key, c.Log, v.name)
		default:
			e.writeSetting(v.key, e.get(v.name, v.fallback), v.name)
		}
	}
	if e.adminByDefault() {
		e.writeSetting("admin.enableServer", "true", adminDefault)
	}
	// Remove quotation marks, because a list of variables in YAML passes them on as part of the value.
	servers := strings.Fields(strings.NewReplacer(`"`, "", `'`, "").Replace(
		e.get("ZOO_SERVERS", "server.1=localhost:2888:3888;2181")))
	more := strings.Fields(e.get(extraSettings, ""))
	hasPort := func(line string) bool {
		return strings.HasPrefix(line, "clientPort=") || strings.HasPrefix(line, "secureClientPort=")
	}
	// The image for ZooKeeper 3.4 has the client port in a variable.
	port := e.get("ZOO_PORT", "2181")
	if slices.ContainsFunc(servers, func(s string) bool { return !strings.Contains(s, ";") }) && !slices.ContainsFunc(more, hasPort) {
		e.writeSetting("clientPort", port, "ZOO_PORT")
	}
	e.writeLines(servers, "ZOO_SERVERS")
	e.writeLines(more, extraSettings)
	return c
}

// adminDefault is a variable that turns the admin server on by default. The variant of zabkeeper's image that has a
// shell sets it, because health checks written for ZooKeeper's images expect an admin server.
const adminDefault = "ZABKEEPER_ADMIN_BY_DEFAULT"

// adminSwitch matches the variables, settings and Java properties that turn the admin server on or off.
var adminSwitch = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(admin[._]enable_?server|ZOO_ADMINSERVER_ENABLED|ZOO_ENABLE_ADMIN_SERVER)=.`)
})

// adminByDefault reports whether the image turns the admin server on, because the operator has not decided.
func (e *containerEnvironment) adminByDefault() bool {
	for name, value := range e.values {
		if adminSwitch().MatchString(name + "=" + value) {
			return false
		}
	}
	return e.values[adminDefault] == "true"
}

// confluentOnly are variables that identify Confluent's image, which needs at least one of them.
var confluentOnly = []string{"ZOOKEEPER_CLIENT_PORT", "ZOOKEEPER_SECURE_CLIENT_PORT", "ZOOKEEPER_SERVERS"}

const confluentPrefix = "ZOOKEEPER_"

// confluentKeys returns the keys of zoo.cfg, indexed by plainName.
var confluentKeys = sync.OnceValue(func() map[string]string {
	// Confluent's image misspells "ocsp" in these two variables.
	keys := map[string]string{"sslocps": "ssl.ocsp", "sslquorumocps": "ssl.quorum.ocsp"}
	for i := range zooTable {
		keys[plainName(zooTable[i].name)] = zooTable[i].name
	}
	return keys
})

// confluent translates the environment of Confluent's image, in which ZOOKEEPER_TICK_TIME is tickTime, and so on.
func (e *containerEnvironment) confluent() *Container {
	c := &Container{File: "zookeeper.properties", Number: e.get("ZOOKEEPER_SERVER_ID", ""), User: 1000}
	c.Data = e.confluentDirectory(c, "dataDir", e.data)
	c.Log = e.confluentDirectory(c, "dataLogDir", e.log)
	e.writeSetting("dataDir", c.Data, "")
	e.writeSetting("dataLogDir", c.Log, "")
	if e.adminByDefault() {
		e.writeSetting("admin.enableServer", "true", adminDefault)
	}
	for _, name := range slices.Sorted(maps.Keys(e.values)) {
		rest, ok := strings.CutPrefix(name, confluentPrefix)
		key := confluentKeys()[plainName(rest)]
		switch {
		case !ok, slices.Contains([]string{"SERVER_ID", "SERVERS", "GROUPS", "WEIGHTS"}, rest), strings.Contains(rest, "LOG4J"):
		case key == "dataDir", key == "dataLogDir":
		case strings.HasPrefix(rest, "AUTH_PROVIDER_"):
			e.writeSetting("authProvider."+strings.ToLower(strings.TrimPrefix(rest, "AUTH_PROVIDER_")), e.get(name, ""), name)
		case key == "" || strings.HasSuffix(key, "."):
			c.Warnings.add("$"+name, 0, "", "unknown variable: it has no effect", "correct or remove it")
		default:
			e.writeSetting(key, e.get(name, ""), name)
		}
	}
	for variable, key := range map[string]string{"ZOOKEEPER_SERVERS": "server.", "ZOOKEEPER_GROUPS": "group.", "ZOOKEEPER_WEIGHTS": "weight."} {
		number := 0
		for value := range strings.SplitSeq(e.get(variable, ""), ";") {
			number++
			e.writeSetting(key+strconv.Itoa(number), strings.TrimSpace(value), variable)
		}
	}
	return c
}

// confluentDirectory returns the directory for the key dataDir or dataLogDir. Confluent's image has no variable for
// either, but earlier versions of this server obeyed one.
func (e *containerEnvironment) confluentDirectory(c *Container, key, usual string) string {
	for _, name := range slices.Sorted(maps.Keys(e.values)) {
		rest, ok := strings.CutPrefix(name, confluentPrefix)
		if !ok || plainName(rest) != plainName(key) || e.values[name] == "" {
			continue
		}
		named := path.Clean(e.get(name, ""))
		if named == usual || e.honorsVariable(named, usual) {
			return named
		}
		c.Warnings.add("$"+name, 0, "", "ignored, as in Confluent's image", "remove it")
	}
	return usual
}

// plainName lowercases a name and removes its separators, so that the name of a variable can be compared with that of a
// setting.
func plainName(s string) string { return strings.ToLower(withoutSeparators.Replace(s)) }

var withoutSeparators = strings.NewReplacer("_", "", ".", "", "-", "")
