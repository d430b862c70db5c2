import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryUntilElapsed;
import org.apache.zookeeper.CreateMode;

/** With the arguments SERVERS COUNT, writes with that many clients until its input ends. Fails if one has lost its session or a write. */
public class CuratorWriters extends Thread {
  static volatile boolean ended;

  final CuratorFramework client;
  final String parent;
  final long session;
  final Set<String> written = new HashSet<>();
  long longestPauseNanos;

  CuratorWriters(String servers) throws Exception {
    client = CuratorFrameworkFactory.newClient(servers, 10_000, 15_000, new RetryUntilElapsed(60_000, 100));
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
    System.out.printf("Curator: %d writes, %d lost, %d sessions lost, longest pause %.1f s", writes, lostWrites, lostSessions, longestPauseNanos / 1e9);
    System.exit(writes > 0 && lostWrites + lostSessions == 0 ? 0 : 1);
  }
}
