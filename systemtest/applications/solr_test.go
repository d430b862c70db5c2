package applications

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	solrNode = `<solr><solrcloud><str name="host">127.0.0.1</str><int name="hostPort">%d</int><str name="hostContext">solr</str></solrcloud></solr>`

	solrConfig = `<config>
  <luceneMatchVersion>9.12</luceneMatchVersion>
  <schemaFactory class="ClassicIndexSchemaFactory"/>
  <updateHandler><updateLog/></updateHandler>
  <requestHandler name="/select" class="solr.SearchHandler"/>
</config>`

	solrSchema = `<schema name="documents" version="1.6">
  <fieldType name="string" class="solr.StrField"/>
  <fieldType name="long" class="solr.LongPointField" docValues="true"/>
  <field name="id" type="string" required="true"/>
  <field name="_version_" type="long"/>
  <uniqueKey>id</uniqueKey>
</schema>`
)

// startSolr starts two nodes of SolrCloud.
func startSolr(t *testing.T, jars, servers string) work {
	config := t.TempDir()
	for name, text := range map[string]string{"solrconfig.xml": solrConfig, "schema.xml": solrSchema} {
		require.NoError(t, os.WriteFile(filepath.Join(config, name), []byte(text), 0o644))
	}
	classes := processes.Compile(t, jars, "SolrNode.java")
	for _, port := range processes.FreePorts(t, 2) {
		home := filepath.Dir(write(t, "solr.xml", fmt.Sprintf(solrNode, port)))
		startJava(t, classes, "-DzkHost="+servers, "-Dbootstrap_confdir="+config, "-Dcollection.configName=documents",
			"SolrNode", home, strconv.Itoa(port))
	}
	return startWork(t, jars, "SolrWork", servers)
}
