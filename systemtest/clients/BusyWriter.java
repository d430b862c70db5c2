import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.ZooKeeper;

/** BusyWriter SERVER asks the test to stop its server, and keeps writing without waiting for answers. */
public class BusyWriter {
    public static void main(String[] args) throws Exception {
        ZooKeeper zk = new ZooKeeper(args[0], 40_000, event -> {});
        CountDownLatch written = new CountDownLatch(1);
        boolean asked = false;
        while (System.in.available() == 0) {
            zk.setData("/", null, -1, (code, path, context, stat) -> {
                if (code == 0) {
                    written.countDown();
                }
            }, null);
            if (!asked && written.getCount() == 0) {
                System.out.println("stop " + args[0]);
                asked = true;
            }
            Thread.sleep(100);
        }
        System.out.println("finished");
        System.exit(0);
    }
}
