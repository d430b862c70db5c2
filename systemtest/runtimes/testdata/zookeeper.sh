#!/bin/bash
# Starts ZooKeeper with the variables that the manifests in this folder set: Bitnami's, or those of the official image.
set -eu
data=$ZOO_DATA_DIR
servers=${ZOO_SERVERS:-}
if [ -n "${ZOO_SERVER_ID:-}" ]; then
  data=/bitnami/zookeeper/data
  servers=$(sed -E 's/(\S+)::([0-9]+)/server.\2=\1;2181/g' <<<"$servers")
fi
mkdir -p "$data"
echo $((${HOSTNAME##*-} + 1)) >"$data/myid"
printf '%s\n' "dataDir=$data" "dataLogDir=${ZOO_DATA_LOG_DIR:-$data}" clientPort=2181 tickTime=2000 initLimit=10 syncLimit=5 \
  admin.enableServer=false 4lw.commands.whitelist=ruok $servers >/tmp/zoo.cfg
exec /opt/java/bin/java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dsun.net.inetaddr.ttl=1 -Dsun.net.inetaddr.negative.ttl=1 \
  -cp '/opt/jars/*' org.apache.zookeeper.server.quorum.QuorumPeerMain /tmp/zoo.cfg
