import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.data.Stat;

/** An application on Curator; applications_test.go describes it. */
public class CuratorApplication {
  static final Object guard = new Object();
  static String servers, root;
  static int turn;

  static CuratorFramework connect() throws Exception {
    CuratorFramework c = CuratorFrameworkFactory.builder().connectString(servers).ensembleTracker(false).sessionTimeoutMs(4000)
        .connectionTimeoutMs(2000).retryPolicy(new RetryForever(100)).build();
    c.start();
    c.blockUntilConnected();
    return c;
  }

  static class Contender extends InterProcessMutex implements Runnable {
    final CuratorFramework c;
    final String name;
    long token;
    volatile int losses;
    boolean connected = true;

    Contender(CuratorFramework c, String name) {
      super(c, root + "/lock");
      this.c = c;
      this.name = name;
      c.getConnectionStateListenable().addListener((client, state) -> changed(state));
    }

    void changed(ConnectionState state) {
      synchronized (guard) {
        connected = state.isConnected();
        if (token != 0) System.out.println((connected ? "hold " : "drop ") + name + " " + token);
        if (state == ConnectionState.LOST) {
          token = 0;
          losses++;
        }
        guard.notifyAll();
      }
    }

    void hold() throws Exception {
      int before = losses;
      acquire();
      try {
        Stat stat = c.checkExists().forPath(getLockPath());
        long session = c.getZookeeperClient().getZooKeeper().getSessionId();
        synchronized (guard) {
          if (stat == null || stat.getEphemeralOwner() != session || before != losses || !connected) return;
          token = stat.getCzxid();
          System.out.println("hold " + name + " " + token);
          for (int mine = turn; token != 0 && turn == mine; ) guard.wait();
          token = 0;
          System.out.println("drop " + name);
        }
      } finally {
        release();
      }
    }

    public void run() {
      while (true) {
        try {
          hold();
        } catch (Exception e) {
          System.err.println(name + ": " + e);
        }
      }
    }
  }

  public static void main(String[] args) throws Exception {
    servers = args[0];
    root = args[1];
    for (String name : new String[] {"a", "b"}) new Thread(new Contender(connect(), name)).start();
    CuratorFramework c = connect();
    CuratorCache cache = CuratorCache.build(c, root + "/data/config");
    cache.listenable().addListener((type, old, now) -> System.out.println("saw " + (now == null ? "nothing" : new String(now.getData()))));
    cache.start();
    SimpleDistributedQueue queue = new SimpleDistributedQueue(c, root + "/data/queue");
    for (Scanner in = new Scanner(System.in); in.hasNext(); ) {
      switch (in.next()) {
        case "pass":
          synchronized (guard) {
            turn++;
            guard.notifyAll();
          }
          break;
        case "put":
          String item = in.next();
          queue.offer(item.getBytes());
          System.out.println("put " + item);
          break;
        default:
          System.out.println("took " + new String(queue.take()));
      }
    }
    System.exit(0);
  }
}
