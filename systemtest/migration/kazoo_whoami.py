"""Logs in at SERVER as each PRINCIPAL of KEYTAB, and prints the name that the server gives it, or "refused"."""
import logging
import queue
import subprocess
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol.serialization import int_struct, read_string


class WhoAmI:
    type = 107

    def serialize(self):
        return b""

    @staticmethod
    def deserialize(reply, offset):
        count = int_struct.unpack_from(reply, offset)[0]
        offset += int_struct.size
        names = []
        for _ in range(count):
            scheme, offset = read_string(reply, offset)
            name, offset = read_string(reply, offset)
            if scheme != "ip":
                names.append(name)
        return ",".join(names)


logging.disable()
server, keytab, *principals = sys.argv[1:]
for principal in principals:
    subprocess.run(["kinit", "-k", "-t", keytab, principal], check=True)
    client = KazooClient(hosts=server, timeout=30.0, sasl_options={"mechanism": "GSSAPI", "service": "zookeeper"})
    # kazoo reports a connection before it logs in, so a refusal is the loss of that connection.
    states = queue.Queue()
    client.add_listener(states.put)
    client.start_async()
    states.get(timeout=60)
    answer = client.handler.async_result()
    try:
        client._call(WhoAmI(), answer)
        print(answer.get(timeout=60))
    except KazooException:
        print("refused")
    client.stop()
