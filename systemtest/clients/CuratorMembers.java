import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryUntilElapsed;

/** Writes once for each line of input, and then prints its session and the servers that Curator knows. */
public class CuratorMembers {
  public static void main(String[] args) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 30_000, 15_000, new RetryUntilElapsed(60_000, 100));
    client.start();
    for (Scanner in = new Scanner(System.in); in.hasNextLine(); in.nextLine()) {
      client.setData().forPath("/");
      long session = client.getZookeeperClient().getZooKeeper().getSessionId();
      System.out.println(session + " " + client.getZookeeperClient().getCurrentConnectionString());
    }
  }
}
