package org.apache.curator.test;

import java.io.IOException;
import java.util.Properties;
import org.apache.zookeeper.client.FourLetterWordMain;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import zabkeeper.Zabkeeper;

/**
 * Replaces the class of this name in curator-test, which TestingServer and TestingCluster use to run ZooKeeper in their own
 * process. This one starts zabkeeper with the zoo.cfg that they generate.
 */
public class ZooKeeperServerEmbeddedAdapter implements ZooKeeperMainFace {
    private static final String SUPER_DIGEST = "zookeeper.DigestAuthenticationProvider.superDigest";

    private Zabkeeper server;
    private int port;

    @Override
    public void start(QuorumPeerConfigBuilder builder) {
        try {
            Properties settings = builder.buildProperties();
            port = Integer.parseInt(settings.getProperty("clientPort"));
            if (port == 0) {
                port = InstanceSpec.getRandomPort();
                settings.setProperty("clientPort", Integer.toString(port));
            }
            settings.setProperty("4lw.commands.whitelist", "*");
            settings.setProperty("admin.enableServer", "false");
            settings.setProperty("reconfigEnabled", Boolean.toString(QuorumPeerConfig.isReconfigEnabled()));
            boolean alone = settings.stringPropertyNames().stream().noneMatch(name -> name.startsWith("server."));
            if (!alone && System.getProperty(SUPER_DIGEST, "").startsWith("curator-test:")) {
                // zabkeeper refuses this super user, who has no password. The tests of reconfig need only its rights.
                System.clearProperty(SUPER_DIGEST);
                System.setProperty("zookeeper.skipACL", "yes");
            }
            server = new Zabkeeper(settings);
            while (!answers(alone)) {
                if (!server.isAlive()) {
                    throw new IOException("the server has ended");
                }
                Thread.sleep(20);
            }
        } catch (Exception e) {
            throw new FailedServerStartException(e);
        }
    }

    /** A server that has others begins to serve when a majority runs; the test does not wait for that. */
    private boolean answers(boolean serves) {
        try {
            return FourLetterWordMain.send4LetterWord("localhost", port, "srvr").contains("Mode: ") || !serves;
        } catch (Exception e) {
            return false;
        }
    }

    @Override
    public int getClientPort() {
        return port;
    }

    @Override
    public void kill() {
        server.kill();
    }

    @Override
    public void close() {
        if (server != null) {
            server.stop();
        }
    }
}
