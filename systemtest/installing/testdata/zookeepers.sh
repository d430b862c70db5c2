#!/bin/sh
# Starts what the pages about migrating assume: an ensemble at zk1 to zk3 or, with the argument alone, the service zookeeper.
set -e
jars=/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar:/usr/share/java/servlet-api.jar:/usr/share/java/netty-codec.jar
java="java -Xmx300m -XX:TieredStopAtLevel=1 -Dzookeeper.forceSync=no -cp $jars org.apache.zookeeper.server.quorum.QuorumPeerMain"
if [ "$1" = alone ]; then
	rm -f /var/lib/zookeeper/myid # Debian's has no number
	printf 'tickTime=500\ndataDir=/var/lib/zookeeper\nclientPort=2181\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n' >/etc/zookeeper/conf/zoo.cfg
	cat >/etc/systemd/system/zookeeper.service <<END
[Service]
User=zookeeper
ExecStart=$java /etc/zookeeper/conf/zoo.cfg
[Install]
WantedBy=multi-user.target
END
	systemctl enable --now zookeeper
	until zabkeeper create /app 'from ZooKeeper' 2>/dev/null; do sleep 0.2; done
	exit
fi
for n in 1 2 3; do
	dir=/var/lib/ensemble/$n
	mkdir -p $dir
	echo $n >$dir/myid
	cat >$dir/zoo.cfg <<END
tickTime=500
initLimit=20
syncLimit=10
dataDir=$dir
reconfigEnabled=true
standaloneEnabled=false
maxClientCnxns=0
admin.enableServer=false
server.1=zk1:2888:3888:participant;zk1:2181
server.2=zk2:2888:3888:participant;zk2:2181
server.3=zk3:2888:3888:participant;zk3:2181
END
	$java $dir/zoo.cfg >$dir/log 2>&1 &
done
until zabkeeper create --server zk1:2181,zk2:2181,zk3:2181 /app 'from ZooKeeper' 2>/dev/null; do sleep 0.2; done
for n in 1 2 3; do
	until zabkeeper get --server zk$n:2181 /app >/dev/null 2>&1; do sleep 0.2; done
done
