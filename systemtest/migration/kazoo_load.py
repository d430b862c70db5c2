"""Generates load with kazoo while the servers change.

    kazoo_load.py HOST:PORT,... DIRECTORY MS

Prints "ready", and starts the load. For each line "pause" on standard input, it prints the longest time in ms without
an answer since the last such line. On any other line, it stops, and checks that no acknowledged write, session or watch
was lost, and that no two clients held a lock at the same time. To detect that, each holder also locks a file in
DIRECTORY. Each client waits MS between two writes.
"""
import collections
import fcntl
import os
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss
from kazoo.protocol.states import KazooState

HOSTS, DIRECTORY = sys.argv[1:3]
PACE = int(sys.argv[3]) / 1000
stopping = threading.Event()
problems = []


class Client:
    """A session with an ephemeral node."""

    def __init__(self, name):
        self.name, self.longest, self.answered = name, 0.0, 0
        self.zk = KazooClient(hosts=HOSTS, timeout=60.0)
        self.zk.add_listener(lambda state: state == KazooState.LOST and not stopping.is_set() and problems.append(name + " lost its session"))
        self.zk.start(timeout=60)
        self.zk.ensure_path("/kazoo/sequence")
        self.zk.ensure_path("/kazoo/lock")
        self.zk.create("/kazoo/" + name, ephemeral=True)
        self.last = time.monotonic()

    def answer(self):
        """Records the longest time without an answer."""
        now = time.monotonic()
        self.longest, self.last, self.answered = max(self.longest, now - self.last), now, self.answered + 1

    def check(self):
        stat = self.zk.exists("/kazoo/" + self.name)
        if stat is None or stat.ephemeralOwner != self.zk.client_id[0]:
            problems.append(self.name + " lost its ephemeral node")


def count(client):
    """Increments a counter under a lock. After a connection loss it is unknown whether the increment was applied."""
    lock = client.zk.Lock("/kazoo/lock", client.name)
    client.counted = client.unknown = 0
    while not stopping.wait(PACE):
        with lock, open(os.path.join(DIRECTORY, "kazoo"), "w") as held:
            fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
            value, stat = client.zk.retry(client.zk.get, "/kazoo/counter")
            t = client.zk.transaction()
            t.check("/kazoo/counter", stat.version)
            t.set_data("/kazoo/counter", b"%d" % (int(value) + 1))
            try:
                results = t.commit()
                if isinstance(results[1], Exception):
                    problems.append("a counter changed under %s: %r" % (client.name, results))
                client.counted += 1
            except ConnectionLoss:
                client.unknown += 1


def write(client):
    client.created = []
    while not stopping.wait(PACE):
        try:
            client.created.append(client.zk.create("/kazoo/sequence/n-", sequence=True))
            client.answer()
        except ConnectionLoss:
            pass


def guarded(work, client):
    try:
        work(client)
    except Exception as e:  # pylint: disable=broad-except
        problems.append("%s: %r" % (client.name, e))


def main():
    counters = [Client("counter-%d" % i) for i in range(3)]
    writers = [Client("writer-%d" % i) for i in range(3)]
    zk = writers[0].zk
    zk.create("/kazoo/counter", b"0")
    seen = []
    zk.DataWatch("/kazoo/counter", lambda data, stat: seen.append(data))
    threads = [threading.Thread(target=guarded, args=(work, c)) for work, clients in ((count, counters), (write, writers)) for c in clients]
    for t in threads:
        t.start()
    print("ready", flush=True)
    while sys.stdin.readline() == "pause\n":
        asked = time.monotonic()
        while min(c.last for c in writers) < asked and not problems:  # one may still be waiting for an answer
            time.sleep(0.001)
        print(int(1000 * max(c.longest for c in writers)), flush=True)
        for c in writers:
            c.longest = 0.0
    stopping.set()
    for t in threads:
        t.join()

    for c in counters + writers:
        c.check()
    zk.retry(zk.sync, "/")  # the last writes went through other servers
    names = set(zk.get_children("/kazoo/sequence"))
    acknowledged = collections.Counter(path for c in writers for path in c.created)
    # The next create gets the name of a lost one.
    lost = [path for path, times in acknowledged.items() if times > 1 or path.rsplit("/", 1)[1] not in names]
    if lost:
        problems.append("%d acknowledged names are missing or were given twice, such as %s" % (len(lost), lost[0]))
    value = int(zk.get("/kazoo/counter")[0])
    counted, unknown = sum(c.counted for c in counters), sum(c.unknown for c in counters)
    if not counted <= value <= counted + unknown:
        problems.append("the counter is %d after %d acknowledged and %d unknown increments" % (value, counted, unknown))
    end = time.monotonic() + 30
    while seen[-1] != b"%d" % value and time.monotonic() < end:
        time.sleep(0.01)
    if seen[-1] != b"%d" % value:
        problems.append("the watch last reported %r, but the counter is %d" % (seen[-1], value))
    if problems:
        sys.exit("\n".join(problems))
    print("%d increments under a lock, %d writes" % (counted, sum(c.answered for c in writers)), flush=True)
    os._exit(0)


main()
