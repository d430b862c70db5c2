#!/bin/sh
# Starts a standalone ZooKeeper that requires a login, as the kind of service that $1 names, and a broker that requires it.
set -e
cat >/etc/zookeeper/users.conf <<END
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="example"; };
END
options="-Xmx128m -XX:TieredStopAtLevel=1 -Djava.security.auth.login.config=/etc/zookeeper/users.conf"
options="$options -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
options="$options -Dzookeeper.sessionRequireClientSASLAuth=true"
server="-cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.quorum.QuorumPeerMain"
script=/usr/share/zookeeper/bin/zkServer.sh
zoocfg=/etc/zookeeper/conf/zoo.cfg

settings() { # FILE DATA
	printf 'tickTime=2000\nclientPort=2181\nadmin.enableServer=false\npreAllocSize=64\ndataDir=%s\n' "$2" >"$1"
}

unit() { # NAME
	{
		echo '[Service]'
		cat
	} >"/etc/systemd/system/$1.service"
}

rm -f /var/lib/zookeeper/myid # Debian's has no number
settings $zoocfg /var/lib/zookeeper
case $1 in
debian) # systemd makes a unit out of its init script
	dpkg --extract /opt/zookeeperd.deb /
	echo "JAVA_OPTS='$options'" >>/etc/default/zookeeper
	;;
environment)
	settings $zoocfg state
	unit zookeeper <<END
User=zookeeper
WorkingDirectory=-/var/lib/zookeeper
Environment="SERVER_JVMFLAGS=$options" 'AWKWARD=a \$b "c" 100%%'
ExecStart=java \$SERVER_JVMFLAGS $server $zoocfg
END
	;;
forking)
	echo "SERVER_JVMFLAGS=$options" | install -m 600 /dev/stdin /etc/zookeeper/variables
	unit zookeeper <<END
Type=forking
User=zookeeper
EnvironmentFile=/etc/zookeeper/variables
EnvironmentFile=-/etc/zookeeper/missing
PIDFile=/var/lib/zookeeper/zookeeper_server.pid
ExecStartPre=+/bin/mkdir -p /run/zookeeper
ExecStart=$script start
ExecStop=$script stop
ExecReload=$script restart
END
	;;
oneshot)
	unit zookeeper <<END
Type=oneshot
RemainAfterExit=yes
User=zookeeper
Environment="JVMFLAGS=$options"
ExecStart=$script start
ExecStop=$script stop
END
	;;
tarball) # another file with the same dataDir, and the options in zkEnv.sh
	mkdir -p /opt/zookeeper/bin /opt/zookeeper/conf
	settings /opt/zookeeper/conf/zoo.cfg /var/lib/zookeeper
	echo "SERVER_JVMFLAGS='$options'" >/opt/zookeeper/bin/zkEnv.sh
	echo ". /opt/zookeeper/bin/zkEnv.sh; exec java \$SERVER_JVMFLAGS $server /opt/zookeeper/conf/zoo.cfg" >/opt/start
	printf 'User=zookeeper\nExecStart=/bin/sh /opt/start\n' | unit zookeeper
	;;
kafka) # another user and file, a drop-in, and a wrapper that has the options
	useradd --system --create-home kafka
	settings /etc/zookeeper.properties /home/kafka/data
	echo "KAFKA_OPTS='$options'" >/opt/options
	echo ". /opt/options; java \$KAFKA_OPTS $server \$1" >/opt/start
	printf 'User=kafka\nExecStart=/bin/false\nExecStop=/bin/false\n' | unit zookeeper
	install -D -m 644 /dev/stdin /etc/systemd/system/zookeeper.service.d/override.conf <<END
[Service]
ExecStart=
ExecStart=/bin/sh /opt/start /etc/zookeeper.properties
END
	;;
esac
unit broker <<END
ExecStart=/bin/sleep infinity
[Unit]
Requires=zookeeper.service
After=zookeeper.service
END
systemctl daemon-reload
systemctl add-wants services.target broker.service
systemctl start broker
