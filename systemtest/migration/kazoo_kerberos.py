"""Holds a session with a Kerberos login at SERVERS. For each line of input, it reads a znode that only its principal may read."""
import sys

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry
from kazoo.security import make_acl

client = KazooClient(hosts=sys.argv[1], timeout=60.0, sasl_options={"mechanism": "GSSAPI", "service": "zookeeper"},
                     connection_retry={"max_tries": -1, "max_delay": 0.5})
client.start(timeout=120)
client.create("/kerberos", b"", acl=[make_acl("sasl", "app@CORP.ORG", all=True)], ephemeral=True)
session = client.client_id[0]
print("ready", flush=True)
for line in sys.stdin:
    _, stat = KazooRetry(max_tries=-1, max_delay=0.5, deadline=60)(client.get, "/kerberos")
    assert stat.ephemeralOwner == session == client.client_id[0], "the session has ended"
    print(0, flush=True)
