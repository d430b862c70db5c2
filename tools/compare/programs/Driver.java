import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.*;
import java.util.stream.IntStream;
import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.*;
import org.apache.zookeeper.AsyncCallback.*;
import org.apache.zookeeper.data.*;

/**
 * Runs a method of Programs: java Driver METHOD SERVER... It does the method's work once for each line of its input, and then prints a line.
 * At the end of the input, it removes its znodes. Any failure ends it with status 1.
 */
class Driver {
  static final String ROOT = "/program-" + ProcessHandle.current().pid();

  interface Work { void run() throws Exception; }

  interface Step { void run(int thread) throws Exception; }

  List<ACL> acl = ZooDefs.Ids.OPEN_ACL_UNSAFE;
  ZooKeeper first; // a session at the first server
  private List<String> servers;
  private final List<AutoCloseable> opened = new ArrayList<>();
  private final Set<String> created = new LinkedHashSet<>();

  public static void main(String[] args) {
    try {
      new Programs().drive(args[0], List.of(args).subList(1, args.length));
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  void drive(String method, List<String> addresses) throws Exception {
    servers = addresses;
    first = sessions(1).get(0);
    fill(1, i -> ROOT, 0);
    Work work = (Work) Programs.class.getDeclaredMethod(method).invoke(this);
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
      work.run();
      System.out.println("done");
    }
    threads(opened.size(), 1, i -> opened.get(i).close());
    first = sessions(1).get(0);
    List<String> paths = new ArrayList<>(created);
    Collections.reverse(paths);
    inBatches(listOf(paths.size(), i -> Op.delete(paths.get(i), -1)), 200);
    first.close();
  }

  /** Counts the answers to asynchronous requests, all of which must succeed. */
  static class Answers implements StatCallback, DataCallback, Children2Callback, MultiCallback {
    private final Semaphore count;
    private final AtomicInteger failure = new AtomicInteger();

    Answers(int initial) { count = new Semaphore(initial); }

    public void processResult(int code, String path, Object context, Stat stat) { add(code); }

    public void processResult(int code, String path, Object context, byte[] data, Stat stat) { add(code); }

    public void processResult(int code, String path, Object context, List<String> children, Stat stat) { add(code); }

    public void processResult(int code, String path, Object context, List<OpResult> results) { add(code); }

    private void add(int code) {
      failure.compareAndSet(0, code);
      count.release();
    }

    void await(int n) throws Exception {
      take(count, n);
      if (failure.get() != 0) throw KeeperException.create(KeeperException.Code.get(failure.get()));
    }
  }

  static void take(Semaphore permits, int n) throws Exception {
    if (!permits.tryAcquire(n, 2, TimeUnit.MINUTES)) throw new TimeoutException();
  }

  static int any(int n) { return ThreadLocalRandom.current().nextInt(n); }

  static <T> List<T> listOf(int n, IntFunction<T> element) { return IntStream.range(0, n).mapToObj(element).toList(); }

  // Values are cut from a pool, because making each one would take the client longer than sending it.
  private static final byte[] POOL = new byte[64 << 20];

  static { new SplittableRandom().nextBytes(POOL); }

  static byte[] random(int length) {
    int at = any(POOL.length - length);
    return Arrays.copyOfRange(POOL, at, at + length);
  }

  /** Opens sessions with a login, at the servers in turn. */
  List<ZooKeeper> sessions(int n) throws Exception {
    List<ZooKeeper> list = new ArrayList<>();
    for (int i = 0; i < n; i++) {
      ZooKeeper session = new ZooKeeper(servers.get(i % servers.size()), 40_000, event -> {});
      session.addAuthInfo("digest", "program:example".getBytes());
      session.exists("/", false);
      list.add(session);
    }
    opened.addAll(list);
    return list;
  }

  CuratorFramework curator(int server) {
    CuratorFramework client = CuratorFrameworkFactory.builder()
        .connectString(servers.get(server % servers.size()))
        .ensembleTracker(false)
        .retryPolicy(new RetryNTimes(3, 100))
        .build();
    client.start();
    opened.add(client);
    return client;
  }

  static void onChange(ZooKeeper session, String path, AddWatchMode mode, Consumer<String> changed) throws Exception {
    session.addWatch(path, event -> Optional.ofNullable(event.getPath()).ifPresent(changed), mode);
  }

  /** Creates znodes with their parents. */
  void fill(int n, IntFunction<String> path, int valueBytes) throws Exception {
    List<Op> creates = new ArrayList<>();
    for (int i = 0; i < n; i++) addCreates(creates, path.apply(i), valueBytes);
    inBatches(creates, 1 + 100_000 / (500 + valueBytes));
  }

  private void addCreates(List<Op> creates, String path, int valueBytes) {
    if (path.isEmpty() || created.contains(path)) return;
    addCreates(creates, path.substring(0, path.lastIndexOf('/')), 0);
    created.add(path);
    creates.add(Op.create(path, random(valueBytes), acl, CreateMode.PERSISTENT));
  }

  private void inBatches(List<Op> ops, int size) throws Exception {
    pipeline((ops.size() + size - 1) / size, 4, (i, done) ->
        first.multi(ops.subList(i * size, Math.min(ops.size(), (i + 1) * size)), done, null));
  }

  static void pipeline(int requests, int inFlight, BiConsumer<Integer, Answers> send) throws Exception {
    Answers answers = new Answers(inFlight);
    for (int i = 0; i < requests; i++) {
      answers.await(1);
      send.accept(i, answers);
    }
    answers.await(inFlight);
  }

  static void threads(int n, int stepsEach, Step step) throws Exception {
    ExecutorService pool = Executors.newFixedThreadPool(n);
    List<Callable<Void>> tasks = listOf(n, thread -> () -> {
      for (int i = 0; i < stepsEach; i++) step.run(thread);
      return null;
    });
    for (Future<Void> task : pool.invokeAll(tasks)) task.get();
    pool.shutdown();
  }
}
