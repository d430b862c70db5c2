import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.RandomAccessFile;
import java.nio.channels.FileLock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.curator.RetryLoop;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.data.Stat;

/**
 * Generates load with Curator and ZooKeeper's own client while the servers change.
 *
 * <p>The arguments, input and output are the same as for kazoo_load.py.
 */
public class CuratorLoad {
  static final ConcurrentLinkedQueue<String> problems = new ConcurrentLinkedQueue<>();
  static volatile boolean stopping;
  static long pace;

  static class Client extends Thread {
    final CuratorFramework curator;
    final boolean counts;
    final String directory;
    final List<String> created = new ArrayList<>();
    volatile long longest, last;
    long answered, counted, unknown;

    Client(String name, String servers, String directory, boolean counts) throws Exception {
      super(name);
      this.counts = counts;
      this.directory = directory;
      // With the tracker, a client soon knows the old servers too. Then it waits longer at the end of a migration.
      curator = CuratorFrameworkFactory.builder().connectString(servers).sessionTimeoutMs(60_000)
          .connectionTimeoutMs(60_000).retryPolicy(new RetryForever(20)).ensembleTracker(counts).build();
      curator.getConnectionStateListenable().addListener((c, state) -> {
        if (state == ConnectionState.LOST && !stopping) problems.add(name + " lost its session");
      });
      curator.start();
      curator.blockUntilConnected();
      curator.create().orSetData().creatingParentsIfNeeded().forPath("/curator/sequence", new byte[0]);
      curator.create().withMode(CreateMode.EPHEMERAL).forPath("/curator/" + name);
      last = System.nanoTime();
    }

    /** Records the longest time without an answer. */
    void answer() {
      long now = System.nanoTime();
      longest = Math.max(longest, now - last);
      last = now;
      answered++;
    }

    @Override public void run() {
      try {
        while (!stopping) {
          Thread.sleep(pace);
          if (counts) {
            count();
          } else {
            created.add(curator.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath("/curator/sequence/n-"));
            answer();
          }
        }
      } catch (Exception e) {
        problems.add(getName() + ": " + e);
      }
    }

    /**
     * Acquires a lock. If Curator loses two connections in a row, it does not create its node again, but complains about
     * a null path, and leaves the node behind that it may have created.
     */
    void acquire(InterProcessMutex mutex) throws Exception {
      while (true) {
        try {
          mutex.acquire();
          return;
        } catch (IllegalArgumentException e) {
          long session = curator.getZookeeperClient().getZooKeeper().getSessionId();
          for (String name : curator.getChildren().forPath("/curator/lock")) {
            String path = "/curator/lock/" + name;
            Stat stat = curator.checkExists().forPath(path);
            if (stat != null && stat.getEphemeralOwner() == session) curator.delete().quietly().forPath(path);
          }
        }
      }
    }

    /** Increments a counter under a lock. It does not retry, because the first attempt may have been applied. */
    void count() throws Exception {
      InterProcessMutex mutex = new InterProcessMutex(curator, "/curator/lock");
      acquire(mutex);
      try (RandomAccessFile file = new RandomAccessFile(directory + "/curator", "rw"); FileLock held = file.getChannel().tryLock()) {
        if (held == null) problems.add(getName() + ": the lock is held twice");
        Stat stat = new Stat();
        int value = Integer.parseInt(new String(curator.getData().storingStatIn(stat).forPath("/curator/counter")));
        try {
          curator.getZookeeperClient().getZooKeeper().multi(List.of(
              org.apache.zookeeper.Op.check("/curator/counter", stat.getVersion()),
              org.apache.zookeeper.Op.setData("/curator/counter", Integer.toString(value + 1).getBytes(), -1)));
          counted++;
        } catch (KeeperException.ConnectionLossException e) {
          unknown++;
        }
      } finally {
        mutex.release();
      }
    }
  }

  /** Waits until the client's server has applied what other servers have acknowledged. Curator's own sync does not wait. */
  static void sync(CuratorFramework curator) throws Exception {
    RetryLoop.callWithRetry(curator.getZookeeperClient(), () -> {
      CompletableFuture<KeeperException.Code> done = new CompletableFuture<>();
      curator.getZookeeperClient().getZooKeeper().sync("/", (code, path, context) -> done.complete(KeeperException.Code.get(code)), null);
      if (done.get() != KeeperException.Code.OK) throw KeeperException.create(done.get());
      return null;
    });
  }

  public static void main(String[] args) throws Exception {
    pace = Long.parseLong(args[2]);
    List<Client> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) clients.add(new Client("client-" + i, args[0], args[1], i < 2));
    CuratorFramework curator = clients.get(0).curator;
    curator.create().forPath("/curator/counter", "0".getBytes());
    AtomicReference<String> seen = new AtomicReference<>("");
    CuratorCache cache = CuratorCache.build(curator, "/curator/counter", CuratorCache.Options.SINGLE_NODE_CACHE);
    cache.listenable().addListener((type, before, now) -> seen.set(new String(now.getData())));
    cache.start();
    for (Client c : clients) c.start();
    System.out.println("ready");
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    while ("pause".equals(input.readLine())) {
      long longest = 0, asked = System.nanoTime();
      for (Client c : clients) {
        while (!c.counts && c.last < asked && problems.isEmpty()) Thread.sleep(1); // it may still be waiting for an answer
        longest = Math.max(longest, c.longest);
        c.longest = 0;
      }
      System.out.println(longest / 1_000_000);
    }
    stopping = true;
    for (Client c : clients) c.join();

    sync(curator);
    Set<String> names = new HashSet<>(curator.getChildren().forPath("/curator/sequence"));
    Set<String> acknowledged = new HashSet<>();
    long counted = 0, unknown = 0, answered = 0;
    for (Client c : clients) {
      Stat stat = curator.checkExists().forPath("/curator/" + c.getName());
      if (stat == null || stat.getEphemeralOwner() != c.curator.getZookeeperClient().getZooKeeper().getSessionId()) {
        problems.add(c.getName() + " lost its ephemeral node");
      }
      for (String path : c.created) {
        if (!names.contains(path.substring(path.lastIndexOf('/') + 1))) problems.add(path + " was acknowledged, but is missing");
        if (!acknowledged.add(path)) problems.add(path + " was acknowledged twice, so the first write was lost");
      }
      counted += c.counted;
      unknown += c.unknown;
      answered += c.answered;
    }
    String value = new String(curator.getData().forPath("/curator/counter"));
    if (Long.parseLong(value) < counted || Long.parseLong(value) > counted + unknown) {
      problems.add("the counter is " + value + " after " + counted + " acknowledged and " + unknown + " unknown increments");
    }
    for (int i = 0; i < 3000 && !seen.get().equals(value); i++) Thread.sleep(10);
    if (!seen.get().equals(value)) problems.add("the cache last reported " + seen.get() + ", but the counter is " + value);
    if (!problems.isEmpty()) {
      System.err.println(String.join("\n", problems));
      System.exit(1);
    }
    System.out.println(counted + " increments under a lock, " + answered + " writes");
    System.exit(0);
  }
}
