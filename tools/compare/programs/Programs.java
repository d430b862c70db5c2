import static org.apache.zookeeper.CreateMode.*;

import java.util.*;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.zookeeper.*;
import org.apache.zookeeper.data.Stat;

/** Imitations of what programs ask of ZooKeeper. Each method prepares a tree, and returns a fixed amount of work. */
class Programs extends Driver {
  /** Kafka's controller reads the state of every partition, and gives a third of them a new leader, ten requests at a time. */
  Work kafka() throws Exception {
    int partitions = 9000;
    acl = ZooDefs.Ids.CREATOR_ALL_ACL;
    IntFunction<String> state = i -> ROOT + "/topic-" + i / 30 + "/partitions/" + i % 30 + "/state";
    fill(partitions, state, 80);
    return () -> {
      pipeline(partitions, 10, (i, done) -> first.getData(state.apply(i), false, done, null));
      pipeline(partitions / 3, 10, (i, done) ->
          first.multi(List.of(Op.check(ROOT, 0), Op.setData(state.apply(3 * i), random(80), -1)), done, null));
    };
  }

  /** The threads of a ClickHouse replica share a session. Each takes a block number, commits a part, and reads and trims the log. */
  Work clickhouse() throws Exception {
    int tables = 48;
    fill(30_000, i -> ROOT + "/t" + i % tables + "/parts/" + i, 120);
    fill(tables, i -> ROOT + "/t" + i + "/log", 0);
    List<ZooKeeper> replicas = sessions(3);
    return () -> threads(tables, 25, thread -> {
      ZooKeeper replica = replicas.get(thread % replicas.size());
      String table = ROOT + "/t" + thread;
      String part = table + "/parts/" + UUID.randomUUID();
      String number = replica.create(table + "/block-", random(0), acl, EPHEMERAL_SEQUENTIAL);
      replica.multi(List.of(
          Op.create(table + "/log/log-", random(200), acl, PERSISTENT_SEQUENTIAL),
          Op.create(part, random(120), acl, PERSISTENT),
          Op.delete(number, -1)));
      String entry = table + "/log/" + replica.getChildren(table + "/log", true).get(0);
      replica.multi(List.of(Op.getData(entry), Op.getData(table)));
      replica.multi(List.of(Op.setData(table, random(8), -1), Op.delete(entry, -1), Op.delete(part, -1)));
    });
  }

  /** Pulsar's brokers load their topics with batches of reads. */
  Work pulsar() throws Exception {
    int topics = 10_000;
    IntFunction<String> topic = i -> ROOT + "/managed-ledgers/ns" + i % 20 + "/topic-" + i;
    fill(topics, topic, 300);
    List<ZooKeeper> brokers = sessions(3);
    return () -> pipeline(2000, 6, (i, done) ->
        brokers.get(i % brokers.size()).multi(listOf(100, k -> Op.getData(topic.apply(any(topics)))), done, null));
  }

  /** Helix's controller rewrites compressed views, and six brokers read each one that changes. */
  Work helix() throws Exception {
    int views = 300;
    IntFunction<String> view = i -> ROOT + "/view-" + i;
    fill(views, view, 200_000);
    Answers read = new Answers(0);
    List<ZooKeeper> brokers = sessions(6);
    for (ZooKeeper broker : brokers) {
      onChange(broker, ROOT, AddWatchMode.PERSISTENT_RECURSIVE, path -> broker.getData(path, false, read, null));
    }
    return () -> {
      pipeline(200, 20, (i, done) -> first.setData(view.apply(any(views)), random(180_000 + any(40_000)), -1, done, null));
      read.await(200 * brokers.size());
    };
  }

  /** Dubbo's providers are ephemeral znodes with long names. They come and go, and thirty consumers list them after each change. */
  Work dubbo() throws Exception {
    IntFunction<String> provider = i -> ROOT + "/host" + i + "%26methods%3DfindOrder".repeat(25);
    fill(100, provider, 0);
    Answers listed = new Answers(0);
    List<ZooKeeper> consumers = sessions(30);
    for (ZooKeeper consumer : consumers) {
      onChange(consumer, ROOT, AddWatchMode.PERSISTENT, path -> consumer.getChildren(path, false, listed, null));
    }
    return () -> threads(1, 80, thread -> {
      String path = first.create(provider.apply(100), random(0), acl, EPHEMERAL);
      listed.await(consumers.size());
      first.delete(path, -1);
      listed.await(consumers.size());
    });
  }

  /** Six of Curator's caches load a tree, and follow its changes. */
  Work caches() throws Exception {
    IntFunction<String> instance = i -> ROOT + "/group-" + i % 50 + "/instance-" + i;
    fill(3000, instance, 800);
    List<CuratorFramework> clients = listOf(6, this::curator);
    return () -> {
      Semaphore seen = new Semaphore(0);
      List<CuratorCache> caches = listOf(clients.size(), i -> CuratorCache.build(clients.get(i), ROOT));
      for (CuratorCache cache : caches) {
        cache.listenable().addListener(
            CuratorCacheListener.builder().forInitialized(seen::release).forChanges((before, after) -> seen.release()).build());
        cache.start();
      }
      take(seen, caches.size());
      pipeline(1000, 10, (i, done) -> first.setData(instance.apply(i), random(800), -1, done, null));
      take(seen, 1000 * caches.size());
      caches.forEach(CuratorCache::close);
    };
  }

  /** A hundred threads share a client of Curator. Each locks a key of its own, after other work of up to 20 ms. */
  Work locks() throws Exception {
    fill(100, i -> ROOT + "/key-" + i, 0);
    CuratorFramework client = curator(0);
    return () -> threads(100, 20, thread -> {
      LockSupport.parkNanos(any(20_000_000));
      InterProcessMutex lock = new InterProcessMutex(client, ROOT + "/key-" + thread);
      lock.acquire();
      lock.release();
    });
  }

  /** Six clients read one large value, write it with its version, and try again if another was first. */
  Work contended() throws Exception {
    List<ZooKeeper> writers = sessions(6);
    return () -> threads(writers.size(), 10, thread -> {
      while (true) {
        Stat stat = new Stat();
        writers.get(thread).getData(ROOT, false, stat);
        try {
          writers.get(thread).setData(ROOT, random(300_000), stat.getVersion());
          return;
        } catch (KeeperException.BadVersionException e) {
          // Each failure is another writer's success, so the attempts end.
        }
      }
    });
  }

  /** Thirty clients write values of any length to many protected znodes. */
  Work scattered() throws Exception {
    int znodes = 30_000;
    acl = ZooDefs.Ids.CREATOR_ALL_ACL;
    IntFunction<String> path = i -> ROOT + "/tenant-" + i % 100 + "/" + new UUID(i, i);
    fill(znodes, path, 500);
    List<ZooKeeper> writers = sessions(30);
    return () -> pipeline(15_000, 300, (i, done) ->
        writers.get(any(writers.size())).setData(path.apply(any(znodes)), random(any(1000)), -1, done, null));
  }

  /** One client imports a tree in multis, and deletes it. */
  Work bulk() {
    return () -> {
      pipeline(400, 400, (i, done) ->
          first.multi(listOf(100, k -> Op.create(ROOT + "/" + i + "-" + k, random(200), acl, PERSISTENT)), done, null));
      pipeline(400, 400, (i, done) -> first.multi(listOf(100, k -> Op.delete(ROOT + "/" + i + "-" + k, -1)), done, null));
    };
  }
}
