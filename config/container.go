package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	guard "github.com/zabkeeper/zabkeeper/internal/security/protection"
)

// Container is the configuration that the environment of a ZooKeeper container describes.
type Container struct {
	Text     string // content of the file with the settings
	File     string // the name of that file in Data
	JAAS     string // content of the JAAS file with the users; empty for none
	JAASFile string // path of the JAAS file, to which Text refers
	Own      string // path of the operator's own zoo.cfg; if it exists, it replaces Text
	Data     string // the data directory
	Log      string // directory of the log, if it is not the data directory
	Number   string // content of the file myid, if that does not exist yet; empty to derive it from the server lines
	LogLevel string // empty for the default
	User     int    // user ID that owns the volumes and runs the server
	Warnings Problems

	// Image says whose variables have become Text.
	Image guard.Source

	// LogWithData is set if Log may not outlive the container. It then only says where earlier logs are, and the
	// server keeps its own log in Data.
	LogWithData bool

	origins []string // the variable that each line of Text comes from
}

// Explain rewrites the warnings and the error of LoadZooCfg for this container. If a problem is in the zoo.cfg that was
// generated from the environment, the result names the variable instead of the line.
func (c *Container) Explain(warnings Problems, err error) (Problems, error) {
	mistakes, _ := errors.AsType[Problems](err)
	for _, all := range []Problems{warnings, mistakes} {
		for i := range all {
			p := &all[i]
			if p.File == path.Join(c.Data, c.File) && p.Line > 0 && p.Line <= len(c.origins) && c.origins[p.Line-1] != "" {
				p.File, p.Line = "$"+c.origins[p.Line-1], 0
			}
		}
	}
	return append(slices.Clone(c.Warnings), warnings...), err
}

// FromEnvironment translates the environment variables of a ZooKeeper image into settings. It understands the official
// image, Confluent's and Bitnami's. It chooses Bitnami's if the argument 'bitnami' is set, or if one of that image's
// variables is present. A variable NAME_FILE names a file with the value of NAME, and the function 'read' returns that
// file's content. Unlike ChooseContainer, FromEnvironment does not look at data or volumes to choose the image.
func FromEnvironment(environment []string, bitnami bool, read func(string) ([]byte, error)) (*Container, error) {
	e, err := readEnvironment(environment, read)
	if err != nil {
		return nil, err
	}
	e.useDirectoriesOf(e.imageByNames(bitnami))
	e.honorsVariable = func(string, string) bool { return true }
	c, err := e.translate(e.dirImage)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func readEnvironment(environment []string, read func(string) ([]byte, error)) (*containerEnvironment, error) {
	e := &containerEnvironment{values: map[string]string{}, recognized: map[string]bool{}}
	for _, line := range environment {
		if name, value, _ := strings.Cut(line, "="); !serviceVariable().MatchString(line) {
			e.values[name] = value
		}
	}
	for name, file := range maps.Clone(e.values) {
		base, isFile := strings.CutSuffix(name, "_FILE")
		if !isFile || file == "" || !strings.HasPrefix(name, "ZOO_") {
			continue
		}
		// For these variables, the file's name itself is the value.
		if strings.HasSuffix(base, "STORE") || slices.Contains(jvmOnlyVariables, name) {
			continue
		}
		text, err := read(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		e.values[base] = strings.TrimRight(string(text), "\r\n")
		e.recognized[name] = true
	}
	return e, nil
}

// imageByNames returns the image that the names of the variables suggest.
func (e *containerEnvironment) imageByNames(bitnami bool) *image {
	switch {
	case bitnami || e.hasAny(bitnamiOnly):
		return bitnamiImage
	case e.hasAny(confluentOnly) && !e.hasAny([]string{"ZOO_SERVERS", "ZOO_MY_ID"}):
		return confluentImage
	}
	return officialImage
}

// generatedNote is the first line of the generated file.
const generatedNote = "# Written at every start from the container's environment."

// imageNote returns a comment for the generated file. It tells later starts which image's variables apply, because the
// server may combine the variables of one image with the data directory of another.
func imageNote(img *image) string { return "# The variables are those of " + img.name + "." }

// translate converts the variables of an image to settings. Even with an error it returns a container, so that the caller
// learns the directories.
func (e *containerEnvironment) translate(img *image) (c *Container, err error) {
	e.writeLines([]string{generatedNote, imageNote(img)}, "")
	switch img {
	case bitnamiImage:
		c, err = e.bitnami()
		c.Image = guard.BitnamiImage
	case confluentImage:
		c = e.confluent()
		c.Image = guard.ConfluentImage
	default:
		c = e.official()
		c.Image = guard.OfficialImage
	}
	c.Text = e.text.String()
	c.origins = e.origins
	for _, name := range slices.Sorted(maps.Keys(e.values)) {
		if strings.HasPrefix(name, "ZOO_") && !e.recognized[name] && !slices.Contains(jvmOnlyVariables, name) {
			c.Warnings.add("$"+name, 0, "", "unknown variable: it has no effect", "correct or remove it")
		}
	}
	return c, err
}

// serviceVariable matches variables that Kubernetes sets for services, such as one with the name zookeeper-client.
var serviceVariable = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\w+(_SERVICE_HOST|_SERVICE_PORT\w*|_PORT_\d+_\w+)=|^\w+=(tcp|udp|sctp)://`)
})

// jvmOnlyVariables have no effect here and cause no warning. They are about the JVM's logs, users, memory and directories.
var jvmOnlyVariables = []string{"ZOO_LOG_DIR", "ZOO_LOG4J_PROP", "ZOO_USER", "ZOO_HEAP_SIZE", "ZOO_HC_TIMEOUT",
	"ZOO_LOG_FILE", "ZOO_BASE_DIR", "ZOO_VOLUME_DIR", "ZOO_BIN_DIR", "ZOO_DEFAULT_CONF_DIR", "ZOO_CONF_FILE",
	"ZOO_CONF_DIR", "ZOO_DATA_DIR", "ZOO_DAEMON_USER", "ZOO_DAEMON_GROUP", "ZOO_CLIENT_USER", "ZOO_CLIENT_PASSWORD"}

// containerEnvironment translates environment variables into a zoo.cfg.
type containerEnvironment struct {
	values     map[string]string
	recognized map[string]bool // the variables that the translation has recognized
	text       strings.Builder
	origins    []string // for each line of the generated text, the variable that it comes from

	dirImage  *image // the image whose directories the server uses
	data, log string // those directories; log is "" to keep the log with the data
	// honorsVariable decides whether to use the directory that a variable names, instead of the image's usual one. It
	// is for variables that the original image ignores.
	honorsVariable func(named, usual string) bool
}

// useDirectoriesOf chooses the image whose directories the server uses.
func (e *containerEnvironment) useDirectoriesOf(dirImage *image) {
	e.dirImage = dirImage
	e.data = dirImage.data
	e.log = dirImage.log
	if dirImage == officialImage {
		e.data = cmp.Or(e.values["ZOO_DATA_DIR"], dirImage.data)
	}
}

func (e *containerEnvironment) hasAny(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return e.values[name] != "" })
}

func (e *containerEnvironment) get(name, fallback string) string {
	e.recognized[name] = true
	return cmp.Or(e.values[name], fallback)
}

func (e *containerEnvironment) isYes(name string) bool { return meansYes(e.get(name, "")) }

// meansYes reports whether Bitnami's scripts understand a value as yes.
func meansYes(value string) bool {
	return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(value))
}

// writeSetting writes a setting that comes from a variable.
func (e *containerEnvironment) writeSetting(key, value, variable string) {
	if value != "" {
		e.text.WriteString(key + "=" + strings.NewReplacer("\n", " ", "\r", " ").Replace(value) + "\n")
		e.origins = append(e.origins, variable)
	}
}

// imageVariable is a variable that stands for a setting of ZooKeeper.
type imageVariable struct{ name, key, fallback string }

func (e *containerEnvironment) writeSettings(all []imageVariable) {
	for _, v := range all {
		e.writeSetting(v.key, e.get(v.name, v.fallback), v.name)
	}
}

// writeLines writes settings that are already written as in zoo.cfg.
func (e *containerEnvironment) writeLines(lines []string, variable string) {
	for _, l := range lines {
		e.text.WriteString(l + "\n")
		e.origins = append(e.origins, variable)
	}
}
