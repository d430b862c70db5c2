package compatibility

import (
	"archive/zip"
	"encoding/binary"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	javaProperty = regexp.MustCompile(`^zookeeper\.[\w.-]+$`)
	bareKey      = regexp.MustCompile(`^[a-z][\w.-]+$`)
	afterPrefix  = regexp.MustCompile(`^\x01[a-z][\w.-]+$`) // Java compiles prefix + "key" to this
)

// notSettings are the texts in the jar that look like a server's keys, but are none.
var notSettings = strings.Fields(`
	configuration false myid observer participant ssl. ssl.quorum. true x509
	org.apache.zookeeper.server.auth.X509AuthenticationProvider`)

// TestEveryKeyOfZooKeeperHasARow finds a key that a new ZooKeeper has added. One that restricts access must not be ignored.
func TestEveryKeyOfZooKeeperHasARow(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "mvn")
	jars := filepath.SplitList(processes.ZooKeeperFromMaven(t, processes.NewestZooKeeper))
	at := slices.IndexFunc(jars, func(jar string) bool { return filepath.Base(jar) == "zookeeper-"+processes.NewestZooKeeper+".jar" })
	require.GreaterOrEqual(t, at, 0, jars)
	jar, err := zip.OpenReader(jars[at])
	require.NoError(t, err)
	defer jar.Close()

	var keys []string
	for _, file := range jar.File {
		class, isClass := strings.CutSuffix(strings.TrimPrefix(file.Name, "org/apache/zookeeper/"), ".class")
		if !isClass || !strings.HasPrefix(class, "server/") && !strings.HasPrefix(class, "common/") && !strings.HasPrefix(class, "audit/") {
			continue
		}
		content, err := fs.ReadFile(jar, file.Name)
		require.NoError(t, err)
		for _, text := range stringLiterals(content) {
			switch {
			case javaProperty.MatchString(text):
				keys = append(keys, strings.TrimPrefix(text, "zookeeper."))
			case bareKey.MatchString(text) && class == "server/quorum/QuorumPeerConfig":
				keys = append(keys, text)
			case afterPrefix.MatchString(text) && class == "common/X509Util":
				keys = append(keys, "ssl."+text[1:], "ssl.quorum."+text[1:])
			}
		}
	}
	require.Subset(t, keys, []string{"tickTime", "ssl.quorum.server.trustStore.location"})
	for _, setting := range config.ZooKeeperSettings() {
		keys = slices.DeleteFunc(keys, func(key string) bool {
			return key == setting.Name || strings.HasSuffix(setting.Name, ".") && strings.HasPrefix(key+".", setting.Name)
		})
	}
	assert.ElementsMatch(t, notSettings, slices.Compact(slices.Sorted(slices.Values(keys))), "add a row to config's table of settings")
}

// stringLiterals returns the strings in the constant pool of a Java class.
func stringLiterals(class []byte) (literals []string) {
	const tagText, tagLong, tagDouble, tagString = 1, 5, 6, 8
	lengths := map[byte]int{3: 4, 4: 4, 5: 8, 6: 8, 7: 2, 8: 2, 9: 4, 10: 4, 11: 4, 12: 4, 15: 3, 16: 2, 17: 4, 18: 4, 19: 2, 20: 2}
	texts, references := map[int]string{}, []int{}
	count, pool := int(binary.BigEndian.Uint16(class[8:])), class[10:]
	for index := 1; index < count; index++ {
		tag, first, length := pool[0], int(binary.BigEndian.Uint16(pool[1:])), lengths[pool[0]]
		switch tag {
		case tagText:
			texts[index], length = string(pool[3:3+first]), 2+first
		case tagString:
			references = append(references, first)
		case tagLong, tagDouble:
			index++ // they take two entries
		}
		pool = pool[1+length:]
	}
	for _, index := range references {
		literals = append(literals, texts[index])
	}
	return literals
}
