import java.io.BufferedReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;

/**
 * Starts one ZooKeeper after the other in this JVM, which is much faster than a JVM for each. Each has classes of its own,
 * because ZooKeeper reads many settings when its classes are loaded. The argument is ZooKeeper's class path. Each line of
 * the input has the names of zoo.cfg files, one for each server of an ensemble, and options such as -Dname=value, separated
 * by tabs. The answer is "serving" or "refused" with the reason. After "serving", the next line stops the servers.
 */
public class SettingsServer {
    public static void main(String[] args) throws Exception {
        List<URL> jars = new ArrayList<>();
        for (String jar : args[0].split(":")) {
            jars.add(new File(jar).toURI().toURL());
        }
        PrintStream answers = System.out;
        System.setOut(System.err); // ZooKeeper logs to it
        Properties original = (Properties) System.getProperties().clone();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split("\t");
            System.setProperties((Properties) original.clone());
            for (String word : words) {
                if (word.startsWith("-D")) {
                    String[] option = word.substring(2).split("=", 2);
                    System.setProperty(option[0], option[1]);
                }
            }
            List<AutoCloseable> servers = new ArrayList<>();
            try {
                for (String word : words) {
                    if (!word.startsWith("-D")) {
                        ClassLoader loader = new URLClassLoader(jars.toArray(new URL[0]), ClassLoader.getPlatformClassLoader());
                        Thread.currentThread().setContextClassLoader(loader);
                        servers.add(start(loader, word));
                    }
                }
                answers.println("serving");
                in.readLine();
            } catch (Throwable e) {
                while (e.getCause() != null) {
                    e = e.getCause();
                }
                answers.println("refused " + e.toString().replace('\n', ' '));
            }
            for (AutoCloseable server : servers) {
                server.close();
            }
        }
    }

    static AutoCloseable start(ClassLoader loader, String file) throws Throwable {
        Properties settings = new Properties();
        try (FileInputStream in = new FileInputStream(file)) {
            settings.load(in);
        }
        String name = "org.apache.zookeeper.server.embedded.";
        Class<?> exit = loader.loadClass(name + "ExitHandler");
        var create = loader.loadClass(name + "ZooKeeperServerEmbeddedImpl")
            .getDeclaredConstructor(Properties.class, Path.class, exit);
        create.setAccessible(true);
        AutoCloseable server;
        try {
            server = (AutoCloseable) create.newInstance(settings, new File(file).getParentFile().toPath(), exit.getField("LOG_ONLY").get(null));
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
        Throwable[] failed = new Throwable[1];
        Thread starting = new Thread(() -> {
            try {
                var start = server.getClass().getDeclaredMethod("start");
                start.setAccessible(true);
                start.invoke(server);
            } catch (Throwable e) {
                failed[0] = e;
            }
        });
        starting.setDaemon(true);
        starting.setContextClassLoader(loader);
        starting.start();
        Field thread = server.getClass().getDeclaredField("thread");
        thread.setAccessible(true);
        while (starting.isAlive()) {
            Thread running = (Thread) thread.get(server);
            if (running != null && (running.getState() == Thread.State.TERMINATED || isClosing(running))) {
                throw new IllegalStateException("the server ended while it was starting");
            }
            starting.join(5);
        }
        if (failed[0] != null) {
            throw failed[0];
        }
        return server;
    }

    /** After some errors, the server waits for ever for its own threads. */
    static boolean isClosing(Thread server) {
        return Arrays.stream(server.getStackTrace())
            .anyMatch(e -> e.getMethodName().equals("close") && e.getClassName().endsWith(".ZooKeeperServerMain"));
    }
}
