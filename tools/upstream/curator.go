package main

import "regexp"

// curator returns the tests of Curator's client, framework and recipes.
func curator() *javaTests {
	s := &javaTests{
		title:    "curator " + curatorVersion,
		versions: "<groupId>org.apache.curator</groupId><artifactId>apache-curator</artifactId><version>" + curatorVersion + "</version>",
		dependencies: [][]string{
			{"org.apache.curator", "curator-test"},
			{"org.apache.zookeeper", "zookeeper", "<version>" + zookeeperVersion + "</version>"},
			{"org.assertj", "assertj-core"},
			{"org.awaitility", "awaitility"},
			{"org.apache.commons", "commons-math"},
			{"com.fasterxml.jackson.core", "jackson-databind"},
			{"com.fasterxml.jackson.dataformat", "jackson-dataformat-yaml", "<version>" + jacksonVersion + "</version>"},
		},
		replaced:     []string{"ZooKeeperServerEmbeddedAdapter"},
		classPattern: regexp.MustCompile(`(^|/)(Test\w*|\w+Tests?)$`),
	}
	for _, part := range []string{"curator-client", "curator-framework", "curator-recipes"} {
		s.dependencies = append(s.dependencies, []string{"org.apache.curator", part},
			[]string{"org.apache.curator", part, "<version>" + curatorVersion + "</version><classifier>tests</classifier>"})
	}
	return s
}
