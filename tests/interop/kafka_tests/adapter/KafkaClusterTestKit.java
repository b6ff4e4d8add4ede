package org.apache.kafka.common.test;

import java.io.*;
import java.util.*;
import java.util.function.Function;
import java.util.stream.*;
import kafka.server.KafkaBroker;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.server.common.Feature;

/** Replaces Kafka's class of this name on the class path, and runs the cluster that a test describes as barnabasd processes. */
public class KafkaClusterTestKit implements AutoCloseable {
    public static class Builder {
        private final TestKitNodes layout;
        private final Map<String, String> settings = new HashMap<>();

        public Builder(TestKitNodes layout) { this.layout = layout; }

        public Builder setConfigProp(String key, Object value) {
            settings.put(key, value.toString());
            return this;
        }

        public KafkaClusterTestKit build() throws IOException { return new KafkaClusterTestKit(layout, settings); }
    }

    public final TestKitNodes layout;
    public final SortedMap<Integer, NodeProcess> nodes = new TreeMap<>();
    private final Map<Integer, KafkaBroker> brokers = new TreeMap<>();

    private KafkaClusterTestKit(TestKitNodes layout, Map<String, String> testSettings) throws IOException {
        this.layout = layout;
        for (int id : layout.controllerNodes().keySet()) nodes.put(id, new NodeProcess(id, layout));
        for (int id : layout.brokerNodes().keySet()) brokers.put(id, BrokerView.of(nodes.computeIfAbsent(id, key -> new NodeProcess(id, layout))));
        Map<String, String> common = commonSettings();
        for (NodeProcess node : nodes.values()) {
            TestKitNode description = describe(node);
            node.settings.putAll(common);
            if ((node.isBroker() ? layout.brokerListenerProtocol() : layout.controllerListenerProtocol()).name.startsWith("SASL")) {
                node.settings.put("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
                node.settings.put("super.users", "User:" + JaasUtils.KAFKA_PLAIN_ADMIN);
            }
            node.settings.putAll(testSettings);
            node.settings.putAll(description.propertyOverrides());
            node.settings.put("node.id", String.valueOf(node.id));
            node.settings.put("metrics.listener", "127.0.0.1:" + node.metricsPort());
            node.settings.put("log.dirs", String.join(",", description.logDataDirectories()));
            node.settings.put("metadata.log.dir", description.metadataDirectory());
        }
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
            "controller.quorum.voters", join(layout.controllerNodes(), node -> node.id + "@localhost:" + node.controllerPort())));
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

    private String join(Map<Integer, TestKitNode> members, Function<NodeProcess, String> text) {
        return members.keySet().stream().map(nodes::get).map(text).collect(Collectors.joining(","));
    }

    /** Formats the directories as kafka-storage does, which can choose any feature levels. */
    public void format() throws Exception {
        for (NodeProcess node : nodes.values()) {
            Formatter formatter = new Formatter().setPrintStream(new PrintStream(OutputStream.nullOutputStream()))
                .setNodeId(node.id).setClusterId(layout.clusterId())
                .setDirectories(describe(node).logDataDirectories()).setMetadataLogDirectory(describe(node).metadataDirectory())
                .setControllerListenerName(layout.controllerListenerName().value())
                .setUnstableFeatureVersionsEnabled(true).setReleaseVersion(layout.bootstrapMetadata().metadataVersion());
            for (Feature feature : Feature.PRODUCTION_FEATURES)
                if (feature != Feature.KRAFT_VERSION)
                    formatter.setFeatureLevel(feature.featureName(), layout.bootstrapMetadata().featureLevel(feature.featureName()));
            formatter.run();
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
    public Map<Integer, KafkaBroker> brokers() { return brokers; }
    public MockFaultHandler nonFatalFaultHandler() { return new MockFaultHandler("unused"); }

    /** Stops the controllers last, because a broker needs them for its controlled shutdown. Throws if a node has crashed. */
    @Override
    public void close() throws Exception {
        List<AutoCloseable> steps = new ArrayList<>();
        nodes.values().stream().sorted(Comparator.comparing(NodeProcess::isController)).forEach(node -> steps.add(node::close));
        steps.add(() -> Utils.delete(new File(layout.baseDirectory())));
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
