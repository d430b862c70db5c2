import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryUntilElapsed;
import org.apache.zookeeper.CreateMode;

/** With the arguments SERVERS COUNT, writes with that many clients until its input ends. Fails if one has lost its session or a write. */
public class CuratorWriters extends Thread {
  static final int SESSION_TIMEOUT_MS = Integer.getInteger("sessionTimeoutMs", 10_000);
  static final AtomicInteger suspensions = new AtomicInteger();
  static volatile boolean ended;

  final CuratorFramework client;
  final String parent;
  final long session;
  final Set<String> written = new HashSet<>();
  long longestPauseNanos;

  CuratorWriters(String servers) throws Exception {
    client = CuratorFrameworkFactory.newClient(servers, SESSION_TIMEOUT_MS, 15_000, new RetryUntilElapsed(60_000, 100));
    client.getConnectionStateListenable().addListener((c, state) -> {
      if (state == ConnectionState.SUSPENDED) suspensions.incrementAndGet();
    });
    client.start();
    parent = client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath("/curator-");
    session = currentSession();
  }

  long currentSession() throws Exception {
    return client.getZookeeperClient().getZooKeeper().getSessionId();
  }

  @Override
  public void run() {
    long last = System.nanoTime();
    for (int attempt = 0; !ended; attempt++) {
      try {
        Thread.sleep(200);
        client.create().forPath(parent + "/" + attempt);
      } catch (Exception e) {
        continue; // only acknowledged writes count
      }
      written.add(Integer.toString(attempt));
      longestPauseNanos = Math.max(longestPauseNanos, System.nanoTime() - last);
      last = System.nanoTime();
    }
  }

  int lostWrites() throws Exception {
    Set<String> lost = new HashSet<>(written);
    lost.removeAll(new HashSet<>(client.getChildren().forPath(parent))); // a session reads its own writes
    return lost.size();
  }

  public static void main(String[] args) throws Exception {
    List<CuratorWriters> writers = new ArrayList<>();
    for (int i = 0; i < Integer.parseInt(args[1]); i++) writers.add(new CuratorWriters(args[0]));
    writers.forEach(Thread::start);
    System.out.println("started");
    System.in.readAllBytes();
    ended = true;
    int writes = 0, lostWrites = 0, lostSessions = 0;
    long longestPauseNanos = 0;
    for (CuratorWriters w : writers) {
      w.join();
      writes += w.written.size();
      lostWrites += w.lostWrites();
      if (w.currentSession() != w.session) lostSessions++;
      longestPauseNanos = Math.max(longestPauseNanos, w.longestPauseNanos);
    }
    System.out.printf("Curator: %d writes, %d lost, %d sessions lost, %d suspensions, longest pause %.1f s",
        writes, lostWrites, lostSessions, suspensions.get(), longestPauseNanos / 1e9);
    System.exit(writes > 0 && lostWrites + lostSessions == 0 ? 0 : 1);
  }
}
