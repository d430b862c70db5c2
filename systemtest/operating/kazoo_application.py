"""An application on kazoo; applications_test.go describes it."""
import logging, sys, threading, time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.retry import KazooRetry

logging.disable(logging.CRITICAL)
servers, root = sys.argv[1:]
guard = threading.Condition()
turn = 0


def say(*words):
    with guard:
        print(*words, flush=True)


def connect():
    forever = dict(max_tries=-1, max_delay=0.3, ignore_expire=True)
    k = KazooClient(servers, timeout=4, connection_retry=KazooRetry(**forever), command_retry=KazooRetry(**forever))
    k.start(60)
    return k


class Contender:
    def __init__(self, name):
        self.name, self.k, self.token, self.losses, self.state = name, connect(), None, 0, KazooState.CONNECTED
        self.k.add_listener(self.changed)

    def changed(self, state):
        with guard:
            self.state = state
            if self.token:
                say("hold" if state == KazooState.CONNECTED else "drop", self.name, self.token)
            if state == KazooState.LOST:
                self.token, self.losses = None, self.losses + 1
            guard.notify_all()

    def hold(self, lock):
        losses = self.losses
        lock.acquire()
        stat = self.k.exists(lock.path + "/" + lock.node)
        with guard:
            if stat and losses == self.losses and self.state == KazooState.CONNECTED:
                self.token, mine = stat.czxid, turn
                say("hold", self.name, self.token)
                guard.wait_for(lambda: not self.token or turn != mine)
                self.token = None
                say("drop", self.name)

    def run(self):
        while True:
            lock = self.k.Lock(root + "/lock")
            try:
                self.hold(lock)
            except KazooException:
                time.sleep(0.05)
            self.k.retry(lock.release)


for name in "ab":
    threading.Thread(target=Contender(name).run, daemon=True).start()
k = connect()
k.DataWatch(root + "/data/config", lambda data, stat: say("saw", data.decode() if data else "nothing"))
queue = k.Queue(root + "/data/queue")
for line in sys.stdin:
    command, *item = line.split()
    if command == "pass":
        with guard:
            turn += 1
            guard.notify_all()
    elif command == "put":
        k.retry(queue.put, item[0].encode())
        say("put", item[0])
    else:
        say("took", k.retry(queue.get).decode())
