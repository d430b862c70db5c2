"""Runs the jobs of recipes_test.go with kazoo: jobs.py NAME SERVER NUMBER."""
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache, TreeEvent

name, server, n = sys.argv[1], sys.argv[2], int(sys.argv[3])
path = f"/{name}{time.time_ns()}"
zk = KazooClient(server, timeout=30)
zk.start()


def together(do):
    with ThreadPoolExecutor(n) as pool:
        list(pool.map(do, range(n)))


def hold(lock):
    lock.acquire()
    lock.release()


def pass_barrier(_):
    barrier = zk.DoubleBarrier(path, n)
    barrier.enter()
    entered.wait()  # the first to leave removes the marker that the last to enter still waits for
    barrier.leave()


if name == "Cache":
    ready = threading.Event()
    cache = TreeCache(zk, "/app")
    cache.listen(lambda event: event.event_type == TreeEvent.INITIALIZED and ready.set())
    cache.start()
    ready.wait()
elif name == "Barrier":
    barrier = zk.Barrier(path)
    for _ in range(n):
        barrier.create()
        barrier.remove()
        barrier.wait()
elif name == "Counter":
    counter = zk.Counter(path)
    for _ in range(n):
        counter += 1
elif name == "DoubleBarrier":
    entered = threading.Barrier(n)
    together(pass_barrier)
elif name == "Election":
    together(lambda _: zk.Election(path).run(lambda: None))
elif name == "Group":
    together(lambda i: zk.Party(path, str(i)).join())
    list(zk.Party(path))
elif name == "Lock":
    together(lambda _: hold(zk.Lock(path)))
elif name == "ManyLocks":
    locks = [zk.Lock(f"{path}/{i}") for i in range(n)]
    for lock in locks:
        lock.acquire()
    for lock in locks:
        lock.release()
elif name == "BusyQueue":
    for _ in range(3 * n):
        zk.Queue(path).put(b"x")
    together(lambda _: [zk.Queue(path).get() for _ in range(3)])
elif name == "RWLock":
    together(lambda i: hold((zk.ReadLock, zk.WriteLock)[i % 2](path)))
elif name == "Semaphore":
    together(lambda _: hold(zk.Semaphore(path, max_leases=3)))
elif name in ("Queue", "LockingQueue"):
    queue = getattr(zk, name)(path)
    for _ in range(n):
        queue.put(b"x")
    for _ in range(n):
        queue.get()
        if name == "LockingQueue":
            queue.consume()
else:
    sys.exit(f"no job is called {name}")
zk.stop()
