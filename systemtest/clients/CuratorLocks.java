import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryForever;

/** Takes turns with zabkeeper's recipes, which the test runs when this program prints a request. */
public class CuratorLocks {
    static final BufferedReader answers = new BufferedReader(new InputStreamReader(System.in));

    static void ask(String request) throws Exception {
        System.out.println(request);
        answers.readLine();
    }

    static void check(boolean ok, String failure) {
        if (!ok) {
            System.out.println(failure);
            System.exit(1);
        }
    }

    static void takeTurns(InterProcessLock lock, String ours) throws Exception {
        ask("hold " + ours);
        check(!lock.acquire(100, TimeUnit.MILLISECONDS), "Curator got the lock beside " + ours);
        ask("release " + ours);
        check(lock.acquire(60, TimeUnit.SECONDS), "Curator did not get the lock after " + ours);
        ask("refused " + ours);
        lock.release();
    }

    public static void main(String[] args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100))) {
            client.start();
            takeTurns(new InterProcessMutex(client, "/l"), "lock");
            takeTurns(new InterProcessMutex(client, "/l"), "writer");
            takeTurns(new InterProcessMutex(client, "/l"), "election");
            InterProcessReadWriteLock shared = new InterProcessReadWriteLock(client, "/l");
            takeTurns(shared.readLock(), "writer");
            takeTurns(shared.writeLock(), "writer");
            takeTurns(shared.writeLock(), "reader");
            ask("hold reader");
            check(shared.readLock().acquire(60, TimeUnit.SECONDS), "Curator did not read beside a reader");
            ask("release reader");
            ask("hold reader");
            ask("release reader");
            shared.readLock().release();

            ask("hold election");
            try (LeaderLatch latch = new LeaderLatch(client, "/l")) {
                latch.start();
                check(!latch.await(500, TimeUnit.MILLISECONDS), "Curator leads beside a leader");
                ask("release election");
                check(latch.await(60, TimeUnit.SECONDS), "Curator did not lead after a leader");
                ask("refused lock");
            }
        }
        System.out.println("finished");
    }
}
