package main

import "regexp"

// zooKeeperClient returns the tests of ZooKeeper's own client: those that start a server and then only use it as clients
// do. The other classes look inside the server, or start an ensemble inside their process.
func zooKeeperClient() *javaTests {
	version := "<version>" + zookeeperVersion + "</version>"
	return &javaTests{
		title:    "zookeeper " + zookeeperVersion,
		versions: "<groupId>org.apache.zookeeper</groupId><artifactId>parent</artifactId>" + version,
		dependencies: [][]string{
			{"org.apache.zookeeper", "zookeeper", version},
			{"org.apache.zookeeper", "zookeeper", version, "<classifier>tests</classifier>"},
			{"org.xerial.snappy", "snappy-java"},
			{"io.dropwizard.metrics", "metrics-core"},
			{"commons-cli", "commons-cli"},
			{"io.netty", "netty-handler"},
			{"io.netty", "netty-transport-native-epoll"},
			{"org.apache.commons", "commons-collections4"},
			{"org.hamcrest", "hamcrest-library"},
			{"org.mockito", "mockito-core"},
			{"org.bouncycastle", "bcprov-jdk18on"},
			{"junit", "junit", "<version>4.13.2</version>"},
		},
		replaced: []string{"NIOServerCnxnFactory", "JMXEnv", "MetricsUtils"},
		classPattern: regexp.MustCompile(`^org/apache/zookeeper/(` +
			`(GetAllChildrenNumber|GetEphemerals|RemoveWatches|RemoveWatchesCmd|ZKUtil|ZooKeeper)Test|` +
			`test/(ACL|ACLCount|ACLRoot|AsyncOps|Auth|AuthSHA2|Chroot|ChrootAsync|ChrootClient|ClientHammer|ClientPortBind|ClientRetry|` +
			`ClientSkipACL|Client|Create|DigestAuthDisabled|DisconnectedWatcher|EnforceQuota|EnsembleAuth|FourLetterWords|FourLetterWordsWhiteList|` +
			`GetChildren2|KeyAuthClient|MaxCnxns|MultiAsyncTransaction|MultiOperation|NullData|PersistentRecursiveWatcher|PersistentWatcher|` +
			`PersistentWatcherACL|SaslAuth(DesignatedClient|Fail|FailDesignatedClient|MissingClientConfig|Required\w*)|SaslSuperUser|ServerCnxn|SessionInvalidation|Session|SessionTimeout|Stat|SyncCall|WatcherFunc|Watcher|` +
			`ZooKeeperQuota)Test)$`),
		properties: []string{"-Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU="}, // as in ZooKeeper's build
	}
}
