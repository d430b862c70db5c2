"""kazoo_writers.py SERVERS COUNT writes with that many clients until its input ends. It fails if one has lost its session or a write."""
import logging
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException


class Writer(threading.Thread):
    def __init__(self, servers, ended):
        super().__init__(daemon=True)
        self.ended = ended
        # By default, kazoo's pause between attempts keeps doubling, beyond the session's timeout.
        self.zk = KazooClient(servers, timeout=10, connection_retry={"max_tries": -1, "max_delay": 1})
        self.zk.start(60)
        self.session = self.zk.client_id[0]
        self.parent = self.zk.create("/kazoo-", sequence=True)
        self.written = set()
        self.longest_pause = 0

    def run(self):
        attempt, last = 0, time.monotonic()
        while not self.ended.wait(0.2):
            attempt += 1
            try:
                self.zk.create(f"{self.parent}/{attempt}")
            except KazooException:
                continue
            self.written.add(str(attempt))
            self.longest_pause = max(self.longest_pause, time.monotonic() - last)
            last = time.monotonic()

    def lost_writes(self):
        self.zk.retry(self.zk.sync, self.parent)
        return len(self.written - set(self.zk.retry(self.zk.get_children, self.parent)))


logging.disable(logging.CRITICAL)
ended = threading.Event()
writers = [Writer(sys.argv[1], ended) for _ in range(int(sys.argv[2]))]
for w in writers:
    w.start()
print("started", flush=True)
sys.stdin.read()
ended.set()
for w in writers:
    w.join(60)
lost_writes = sum(w.lost_writes() for w in writers)
lost_sessions = sum(w.zk.client_id[0] != w.session for w in writers)
print(f"kazoo: {sum(len(w.written) for w in writers)} writes, {lost_writes} lost, {lost_sessions} sessions lost, "
      f"longest pause {max(w.longest_pause for w in writers):.1f} s", end="")
sys.exit(1 if lost_writes or lost_sessions or not all(w.written for w in writers) else 0)
