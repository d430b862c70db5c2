"""kazoo's recipes. applications_linux_test.go describes the commands. The argument is the servers."""
import os
import sys
import threading

from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache
from kazoo.retry import KazooRetry

VERSION = "/config/version"
client = KazooClient(hosts=sys.argv[1], timeout=40, connection_retry=KazooRetry(max_tries=-1, max_delay=1),
                     command_retry=KazooRetry(max_tries=-1, max_delay=1))
client.start(timeout=60)


class Recipes:
    def __init__(self, parent):
        self.parent = parent
        self.data = None
        self.children = []
        self.second_leads = False
        self.failure = None
        self.resigned = threading.Event()
        client.DataWatch(VERSION, lambda data, stat: setattr(self, "data", data))
        client.ChildrenWatch("/config", lambda children: setattr(self, "children", children))
        self.tree = TreeCache(client, "/config")
        self.tree.start()
        self.party = client.Party(parent + "/party", "a")
        self.start(self.party.join)
        self.start(lambda: client.Election(parent + "/election").run(self.resigned.wait))
        self.start(lambda: client.Election(parent + "/election").run(self.lead))

    def start(self, work):
        def run():
            try:
                work()
            except Exception as e:
                self.failure = e
        threading.Thread(target=run, daemon=True).start()

    def lead(self):
        self.second_leads = True
        threading.Event().wait()

    def check(self, version):
        data = str(version).encode()
        count = 10 - version
        assert self.failure is None, "a recipe has given up: %r" % self.failure
        assert self.data == data, "DataWatch is stale"
        assert len(self.children) == count, "ChildrenWatch is stale"
        assert self.tree.get_data(VERSION).data == data and len(self.tree.get_children("/config")) == count, "TreeCache is stale"
        assert self.second_leads, "the second candidate does not lead"
        assert list(self.party) == ["a"], "the party is empty"

        for lock in client.Lock(self.parent + "/lock"), client.Semaphore(self.parent + "/semaphore", max_leases=2):
            assert lock.acquire(timeout=10), "%s is taken" % type(lock).__name__
            lock.release()
        counter = client.Counter(self.parent + "/counter")
        counter += 1
        queue = client.Queue(self.parent + "/queue")
        queue.put(bytes(1000))
        assert queue.get() is not None, "the queue is empty"


sets = []
for line in sys.stdin:
    words = line.split()
    parent = ""
    try:
        if words[0] == "begin":
            sets.append(Recipes("/kazoo/" + words[1]))
        for recipes in sets:
            parent = recipes.parent
            if words[0] == "resign":
                recipes.resigned.set()
            if words[0] == "check":
                recipes.check(int(words[1]))
        print("ok", flush=True)
    except Exception as e:
        print("%s: %r" % (parent, e), flush=True)
os._exit(0)
