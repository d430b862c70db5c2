# Makes the unit of a server that takes the place of ZooKeeper out of zabkeeper.service. It has ZooKeeper's user, and must
# see ZooKeeper's directories, wherever they are.
1s/.*/# A zabkeeper server in the place of ZooKeeper, with its settings, user and data./
s/^Description=.*/Description=zabkeeper in the place of ZooKeeper/
s|^(ExecStart=.* serve) .*|\1 --zoocfg /etc/zookeeper/conf/zoo.cfg|
s/^User=.*/User=zookeeper/
/^(# The second directory|StateDirectory|LogsDirectory|PrivateTmp|ProtectHome|ProtectSystem)/d
