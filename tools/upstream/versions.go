package main

import "github.com/zabkeeper/zabkeeper/systemtest/processes"

var zookeeperVersion = processes.NewestZooKeeper

// The versions of everything else that the tests need. That of go-zookeeper is in go.mod.
const (
	curatorVersion = "5.9.0"
	consoleVersion = "1.6.2"  // of JUnit's console, for the JUnit that Curator uses
	jacksonVersion = "2.18.1" // the one that Curator uses
	kazooVersion   = "2.11.0"
)

// kazooRequirements are the packages that kazoo's tests import.
var kazooRequirements = []string{"pytest==9.2.0", "pytest-timeout==2.4.0", "pyjks==20.0.0", "pyopenssl==24.2.1", "pure-sasl==0.6.2",
	"objgraph==3.7.0", "gevent==26.9.0", "eventlet==0.41.4"}
