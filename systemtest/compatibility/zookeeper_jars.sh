#!/usr/bin/env bash
# Prints the class path of a ZooKeeper, which Maven fetches once. Needs Java and Maven.
#
#   zookeeper_jars.sh [VERSION]    the default is the newest
set -euo pipefail
cd "$(dirname "$0")"
version=${1:-$(<../processes/newest_zookeeper.txt)}
artifacts=("org.apache.zookeeper:zookeeper:$version" org.xerial.snappy:snappy-java:1.1.10.5 io.dropwizard.metrics:metrics-core:4.1.12.1)
case $version in
3.[0-9].*) ;;
*) # Optional for Maven, but part of ZooKeeper's archive: for TLS, the log, the admin server, the shell and Prometheus.
  artifacts+=(io.netty:netty-{handler,transport-native-epoll}:4.1.138.Final io.netty:netty-tcnative-boringssl-static:2.0.84.Final
    ch.qos.logback:logback-classic:1.5.37
    org.eclipse.jetty:jetty-server:12.1.12 org.eclipse.jetty.ee10:jetty-ee10-servlet:12.1.12
    com.fasterxml.jackson.core:jackson-databind:2.22.3 commons-cli:commons-cli:1.5.0
    "org.apache.zookeeper:zookeeper-prometheus-metrics:$version")
  ;;
esac
echo -n "$PWD/testdata:" # with the levels of Logback, which some versions use
exec ../maven_jars.sh "${artifacts[@]}"
