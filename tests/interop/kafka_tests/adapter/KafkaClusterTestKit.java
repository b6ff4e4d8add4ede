package org.apache.kafka.common.test;

import java.io.*;
import java.util.*;
import java.util.function.Function;
import java.util.stream.*;
import kafka.raft.KafkaRaftManager;
import kafka.server.*;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.*;
import org.apache.kafka.metadata.properties.PropertiesUtils;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.raft.DynamicVoters;
import org.apache.kafka.server.common.*;

/** Replaces Kafka's class of this name on the class path, and runs the cluster that a test describes as barnabasd processes. */
public class KafkaClusterTestKit implements AutoCloseable {
    public static class Builder {
        private final TestKitNodes layout;
        private final Map<String, String> settings = new HashMap<>();
        /** The directory id of each initial voter; empty for a static quorum. */
        private Map<Integer, Uuid> voters = Map.of();
        private boolean deleteOnClose = true;

        public Builder(TestKitNodes layout) { this.layout = layout; }

        public Builder setConfigProp(String key, Object value) {
            settings.put(key, value.toString());
            return this;
        }

        public Builder setInitialVoterSet(Map<Integer, Uuid> voters) {
            this.voters = voters;
            return this;
        }

        public Builder setStandalone(boolean standalone) {
            TestKitNode first = layout.controllerNodes().values().iterator().next();
            return standalone ? setInitialVoterSet(Map.of(first.id(), first.metadataDirectoryId())) : this;
        }

        public Builder setDeleteOnClose(boolean deleteOnClose) {
            this.deleteOnClose = deleteOnClose;
            return this;
        }

        public KafkaClusterTestKit build() throws IOException { return new KafkaClusterTestKit(this); }
    }

    public final TestKitNodes layout;
    public final SortedMap<Integer, NodeProcess> nodes = new TreeMap<>();
    private final Map<Integer, BrokerServer> brokers = new TreeMap<>();
    private final Map<Integer, ControllerServer> controllers = new TreeMap<>();
    private final Builder options;

    private KafkaClusterTestKit(Builder options) throws IOException {
        this.options = options;
        layout = options.layout;
        for (int id : layout.controllerNodes().keySet()) nodes.put(id, new NodeProcess(id, layout));
        for (int id : layout.brokerNodes().keySet()) nodes.putIfAbsent(id, new NodeProcess(id, layout));
        Map<String, String> common = commonSettings();
        for (NodeProcess node : nodes.values()) {
            if (node.isBroker()) brokers.put(node.id, NodeView.view(BrokerServer.class, new BrokerView(node)));
            if (node.isController()) controllers.put(node.id, NodeView.view(ControllerServer.class, new ControllerView(node)));
            TestKitNode description = describe(node);
            node.settings.putAll(common);
            if ((node.isBroker() ? layout.brokerListenerProtocol() : layout.controllerListenerProtocol()).name.startsWith("SASL")) {
                node.settings.put("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
                node.settings.put("super.users", "User:" + JaasUtils.KAFKA_PLAIN_ADMIN);
            }
            node.settings.putAll(options.settings);
            if (node.isBroker()) node.settings.remove("controller.quorum.auto.join.enable");
            replaceTestStore(node.settings);
            // An empty name selects a stand-in that stores no share state, so such a test has too few brokers for the real topic.
            if (node.settings.remove("group.share.persister.class.name", ""))
                for (String name : List.of("replication.factor", "min.isr", "num.partitions"))
                    node.settings.putIfAbsent("share.coordinator.state.topic." + name, "1");
            node.settings.putAll(description.propertyOverrides());
            // RemoteTopicCrudTest gives its brokers this topic config. Kafka ignores it there, and Barnabas refuses to start.
            node.settings.remove("retention.bytes");
            // The tests count on Kafka's one replica and minimum ISR of one, and stop brokers accordingly.
            if (node.isController())
                for (String name : List.of("default.replication.factor", "min.insync.replicas"))
                    node.settings.putIfAbsent(name, "1");
            node.settings.put("node.id", String.valueOf(node.id));
            node.settings.put("metrics.listener", "127.0.0.1:" + node.metricsPort());
            node.settings.put("log.dirs", String.join(",", description.logDataDirectories()));
            node.settings.put("metadata.log.dir", description.metadataDirectory());
        }
    }

    /** A test that needs any remote store names one of Kafka's stand-ins. It gets the built-in store in a directory. */
    private void replaceTestStore(Properties settings) {
        if (!settings.getProperty("remote.log.storage.manager.class.name", "").matches(".*\\.(NoOpRemoteStorageManager|LocalTieredStorage)")) return;
        File store = new File(layout.baseDirectory(), "store");
        store.mkdirs();
        settings.remove("remote.log.storage.manager.class.name");
        settings.remove("remote.log.metadata.manager.class.name");
        settings.put("rsm.config.storage.root", store.getPath());
    }

    private TestKitNode describe(NodeProcess node) {
        return (node.isBroker() ? layout.brokerNodes() : layout.controllerNodes()).get(node.id);
    }

    private Map<String, String> commonSettings() throws IOException {
        String broker = layout.brokerListenerName().value(), controller = layout.controllerListenerName().value();
        Map<String, String> settings = new HashMap<>(Map.of(
            "listener.security.protocol.map",
            broker + ":" + layout.brokerListenerProtocol() + "," + controller + ":" + layout.controllerListenerProtocol(),
            "inter.broker.listener.name", broker,
            "controller.listener.names", controller,
            // The tests wait until a deleted topic's directories are gone.
            "deleted.topic.retention.ms", "0"));
        if (options.voters.isEmpty())
            settings.put("controller.quorum.voters", join(layout.controllerNodes(), node -> node.id + "@localhost:" + node.controllerPort()));
        else
            settings.put("controller.quorum.bootstrap.servers", bootstrapControllers());
        if (layout.brokerListenerProtocol().name.startsWith("SASL")) {
            String admin = JaasUtils.KAFKA_PLAIN_ADMIN, password = JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD;
            JaasModule users = JaasModule.plainLoginModule(admin, password, false,
                Map.of(admin, password, JaasUtils.KAFKA_PLAIN_USER1, JaasUtils.KAFKA_PLAIN_USER1_PASSWORD));
            File jaas = JaasUtils.writeJaasContextsToFile(Set.of(new JaasUtils.JaasSection("KafkaServer", List.of(users))));
            settings.putAll(Map.of(
                "java.security.auth.login.config", jaas.getPath(),
                "sasl.enabled.mechanisms", "PLAIN",
                "sasl.mechanism.inter.broker.protocol", "PLAIN",
                "sasl.mechanism.controller.protocol", "PLAIN"));
        }
        return settings;
    }

    private String join(Map<Integer, ?> members, Function<NodeProcess, String> text) {
        return members.keySet().stream().map(nodes::get).map(text).collect(Collectors.joining(","));
    }

    /** A test that does not depend on its old metadata.version runs with the oldest that Barnabas supports. */
    public static MetadataVersion supported(MetadataVersion version) { return Collections.max(List.of(version, MetadataVersion.IBP_3_7_IV2)); }

    /** Formats the directories as kafka-storage does, which can choose any feature levels. */
    public void format() throws Exception {
        for (NodeProcess node : nodes.values()) {
            Formatter formatter = new Formatter().setPrintStream(new PrintStream(OutputStream.nullOutputStream()))
                .setNodeId(node.id).setClusterId(layout.clusterId())
                .setDirectories(describe(node).logDataDirectories()).setMetadataLogDirectory(describe(node).metadataDirectory())
                .setControllerListenerName(layout.controllerListenerName().value())
                .setUnstableFeatureVersionsEnabled(true).setReleaseVersion(supported(layout.bootstrapMetadata().metadataVersion()))
                .setHasDynamicQuorum(!options.voters.isEmpty());
            if (options.voters.containsKey(node.id))
                formatter.setInitialControllers(DynamicVoters.parse(
                    join(options.voters, voter -> voter.id + "@localhost:" + voter.controllerPort() + ":" + options.voters.get(voter.id))));
            for (Feature feature : Feature.PRODUCTION_FEATURES)
                if (feature != Feature.KRAFT_VERSION)
                    formatter.setFeatureLevel(feature.featureName(), layout.bootstrapMetadata().featureLevel(feature.featureName()));
            formatter.run();
            // The tests know the directory ids of the layout, and the formatter has chosen others.
            for (var directory : describe(node).initialMetaPropertiesEnsemble().logDirProps().entrySet())
                PropertiesUtils.writePropertiesFile(directory.getValue().toProperties(), directory.getKey() + "/meta.properties", false);
        }
    }

    public void startup() throws InterruptedException {
        for (NodeProcess node : nodes.values()) if (node.isController()) node.launch(node.isBroker());
        for (NodeProcess node : nodes.values()) if (!node.isController()) node.launch(true);
        for (NodeProcess node : nodes.values()) node.awaitReady(node.isBroker());
        waitForReadyBrokers();
    }

    public List<NodeProcess> runningBrokers() { return nodes.values().stream().filter(NodeProcess::isBrokerRunning).toList(); }

    public void waitForReadyBrokers() throws InterruptedException {
        for (NodeProcess node : runningBrokers())
            TestUtils.waitForCondition(() -> BrokerView.metadata(node, List.of()).brokers().size() == brokers.size(), 60_000,
                "broker " + node.id + " lists all brokers");
    }

    public String bootstrapServers() { return join(layout.brokerNodes(), node -> "localhost:" + node.brokerPort()); }
    public String bootstrapControllers() { return join(layout.controllerNodes(), node -> "localhost:" + node.controllerPort()); }
    public TestKitNodes nodes() { return layout; }
    public Map<Integer, BrokerServer> brokers() { return brokers; }
    public Map<Integer, ControllerServer> controllers() { return controllers; }
    public MockFaultHandler nonFatalFaultHandler() { return new MockFaultHandler("unused"); }
    public Admin admin() { return admin(Map.of(), false); }

    public Admin admin(Map<String, Object> configs, boolean toControllers) {
        Map<String, Object> all = new HashMap<>(configs);
        all.putAll(toControllers ? Map.of("bootstrap.controllers", bootstrapControllers()) : Map.of("bootstrap.servers", bootstrapServers()));
        return Admin.create(all);
    }

    public Map<Integer, KafkaRaftManager<ApiMessageAndVersion>> raftManagers() {
        Map<Integer, KafkaRaftManager<ApiMessageAndVersion>> managers = new TreeMap<>();
        controllers.forEach((id, controller) -> managers.put(id, controller.raftManager()));
        brokers.forEach((id, broker) -> managers.put(id, broker.raftManager()));
        return managers;
    }

    public Controller waitForActiveController() throws InterruptedException {
        List<ControllerView> views = nodes.values().stream().filter(NodeProcess::isController).map(ControllerView::new).toList();
        TestUtils.waitForCondition(() -> views.stream().anyMatch(ControllerView::isActive), 60_000, "an active controller");
        return NodeView.view(QuorumController.class, views.stream().filter(ControllerView::isActive).findFirst().orElseThrow());
    }

    /** Stops the controllers last, because a broker needs them for its controlled shutdown. Throws if a node has crashed. */
    @Override
    public void close() throws Exception {
        List<AutoCloseable> steps = new ArrayList<>();
        nodes.values().stream().sorted(Comparator.comparing(NodeProcess::isController)).forEach(node -> steps.add(node::close));
        if (options.deleteOnClose) steps.add(() -> Utils.delete(new File(layout.baseDirectory())));
        Exception first = null;
        for (AutoCloseable step : steps) {
            try {
                step.close();
            } catch (Exception e) {
                if (first == null) first = e;
            }
        }
        if (first != null) throw first;
    }
}
