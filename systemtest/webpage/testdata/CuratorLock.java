import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** Holds a lock until its input ends. The arguments are the servers and the lock's path. */
public class CuratorLock {
    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.builder().connectString(args[0]).retryPolicy(new RetryForever(100))
            .defaultData("curator-host".getBytes()).build();
        curator.start();
        new InterProcessMutex(curator, args[1]).acquire();
        System.in.read();
        System.exit(0);
    }
}
