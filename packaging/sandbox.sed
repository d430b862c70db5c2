# Makes an optional drop-in for ZooKeeper's own service out of zabkeeper-zookeeper.service.
1i\
# The watchdog and the sandbox of zabkeeper.service, for a service that already runs zabkeeper through replace.conf.\
[Service]
/^WatchdogSec=/p
/^CapabilityBoundingSet=/,/^UMask=/p
