import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.ChildData;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.NodeCache;
import org.apache.curator.framework.recipes.cache.PathChildrenCache;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.CreateMode;

/** Curator's recipes. applications_linux_test.go describes the commands. The argument is the servers. */
@SuppressWarnings("deprecation")
public class CuratorRecipes {
    static final String VERSION = "/config/version";
    static CuratorFramework client;

    final String parent;
    final NodeCache node = new NodeCache(client, VERSION);
    final PathChildrenCache children = new PathChildrenCache(client, "/config", true);
    final TreeCache tree = new TreeCache(client, "/config");
    final CuratorCache cache = CuratorCache.build(client, "/config");
    final LeaderLatch first;
    final LeaderLatch second;

    CuratorRecipes(String parent) throws Exception {
        this.parent = parent;
        first = new LeaderLatch(client, parent + "/election");
        second = new LeaderLatch(client, parent + "/election");
        node.start();
        children.start();
        tree.start();
        cache.start();
        new PersistentNode(client, CreateMode.EPHEMERAL, false, parent + "/services/a", "address".getBytes()).start();
        first.start();
        second.start();
    }

    static void require(boolean holds, String complaint) {
        if (!holds) throw new IllegalStateException(complaint);
    }

    static boolean has(ChildData data, int version) {
        return data != null && new String(data.getData()).equals(Integer.toString(version));
    }

    void check(int version) throws Exception {
        int count = 10 - version;
        require(has(node.getCurrentData(), version), "NodeCache is stale");
        require(has(children.getCurrentData(VERSION), version) && children.getCurrentData().size() == count, "PathChildrenCache is stale");
        require(has(tree.getCurrentData(VERSION), version) && tree.getCurrentChildren("/config").size() == count, "TreeCache is stale");
        require(has(cache.get(VERSION).orElse(null), version) && cache.size() == count + 1, "CuratorCache is stale");
        require(second.hasLeadership(), "the second LeaderLatch does not lead");
        require(client.checkExists().forPath(parent + "/services/a") != null, "PersistentNode is missing");

        InterProcessMutex lock = new InterProcessMutex(client, parent + "/lock");
        require(lock.acquire(10, TimeUnit.SECONDS), "InterProcessMutex is taken");
        lock.release();
        InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, parent + "/semaphore", 2);
        semaphore.returnLease(semaphore.acquire(10, TimeUnit.SECONDS));
        DistributedAtomicLong counter = new DistributedAtomicLong(client, parent + "/counter", new RetryOneTime(100));
        require(counter.increment().succeeded(), "DistributedAtomicLong does not count");
        SimpleDistributedQueue queue = new SimpleDistributedQueue(client, parent + "/queue");
        queue.offer(new byte[1000]);
        require(queue.poll() != null, "SimpleDistributedQueue is empty");
    }

    public static void main(String[] arguments) throws Exception {
        client = CuratorFrameworkFactory.newClient(arguments[0], 40000, 30000, new RetryForever(200));
        client.start();
        client.blockUntilConnected();
        List<CuratorRecipes> sets = new ArrayList<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            String parent = "";
            try {
                if (words[0].equals("begin")) sets.add(new CuratorRecipes("/curator/" + words[1]));
                for (CuratorRecipes set : sets) {
                    parent = set.parent;
                    if (words[0].equals("resign")) set.first.close();
                    if (words[0].equals("check")) set.check(Integer.parseInt(words[1]));
                }
                System.out.println("ok");
            } catch (Exception e) {
                System.out.println(parent + ": " + e);
            }
        }
        System.exit(0);
    }
}
