package org.apache.kafka.common.test.junit;

import com.yammer.metrics.core.ScrapedMeter;
import java.util.*;
import java.util.stream.*;
import kafka.server.*;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.test.*;
import org.apache.kafka.common.test.api.*;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.fault.FaultHandlerException;
import org.apache.kafka.test.TestUtils;
import org.junit.jupiter.api.extension.*;

/** Replaces Kafka's class of this name on the class path. It is one invocation of a @ClusterTest, and that test's cluster. */
public class RaftClusterInvocationContext implements TestTemplateInvocationContext, ClusterInstance {
    private final ClusterConfig config;
    private final boolean combined;
    private KafkaClusterTestKit kit;
    private boolean stopped, syncWrites;

    public RaftClusterInvocationContext(String method, ClusterConfig config, boolean combined) {
        this.config = config;
        this.combined = combined;
    }

    @Override
    public String getDisplayName(int invocation) {
        return "Type=Raft-" + (combined ? "Combined" : "Isolated") + ", " + String.join(",", config.displayTags());
    }

    @Override
    public List<Extension> getAdditionalExtensions() {
        BeforeEachCallback before = context -> {
            // These tests need a restart that may have lost records, which is impossible while every write is synced.
            syncWrites = !context.getRequiredTestClass().getSimpleName().equals("EligibleLeaderReplicasIntegrationTest");
            if (config.isAutoStart()) start();
            if (context.getRequiredTestMethod().getName().contains("Renew"))
                ScrapedMeter.register("name=RecordAcknowledgementsPerSec,ackType=Renew",
                    "barnabas_share_acknowledged_records_total{type=\"renew\"}", kit.runningBrokers());
            if (context.getRequiredTestClass().getSimpleName().equals("UncleanLeaderElectionTest"))
                ScrapedMeter.register("name=UncleanLeaderElectionsPerSec", "kafka_controller_controllerstats_uncleanleaderelections_total",
                    controllerIds().stream().map(kit.nodes::get).toList());
        };
        // Unlike in Kafka, the cluster also stops if a @BeforeEach method has failed.
        AfterEachCallback after = context -> stop();
        return List.of(before, after, new ClusterInstanceParameterResolver(this));
    }

    @Override
    public void start() {
        if (kit != null) return;
        MetadataVersion version = KafkaClusterTestKit.supported(config.metadataVersion());
        Map<String, Short> levels = new TreeMap<>();
        for (Feature feature : Feature.PRODUCTION_FEATURES)
            levels.put(feature.featureName(), config.features().getOrDefault(feature, feature.defaultLevel(version)));
        KafkaClusterTestKit.Builder builder = new KafkaClusterTestKit.Builder(
            new TestKitNodes.Builder(BootstrapMetadata.fromVersions(version, levels, "test")).setCombined(combined)
                .setNumBrokerNodes(config.numBrokers()).setNumControllerNodes(config.numControllers())
                .setNumDisksPerBroker(config.numDisksPerBroker()).setPerServerProperties(config.perServerOverrideProperties())
                .setBrokerListenerName(clientListener()).setBrokerSecurityProtocol(config.brokerSecurityProtocol())
                .setControllerListenerName(controllerListenerName()).setControllerSecurityProtocol(config.controllerSecurityProtocol())
                .build());
        if (!syncWrites) builder.setConfigProp("log.flush.interval.messages", Long.MAX_VALUE);
        config.serverProperties().forEach(builder::setConfigProp);
        NodeProcess.unchecked(() -> {
            kit = builder.setStandalone(config.standalone()).build();
            kit.format();
            kit.startup();
            return null;
        });
    }

    @Override
    public void stop() {
        if (kit == null || stopped) return;
        stopped = true;
        NodeProcess.unchecked(() -> { kit.close(); return null; });
    }

    @Override public boolean started() { return kit != null; }
    @Override public boolean stopped() { return stopped; }
    @Override public Type type() { return combined ? Type.CO_KRAFT : Type.KRAFT; }
    @Override public ClusterConfig config() { return config; }
    @Override public String clusterId() { return kit.layout.clusterId(); }
    @Override public ListenerName clientListener() { return config.brokerListenerName(); }
    @Override public ListenerName controllerListenerName() { return config.controllerListenerName(); }
    @Override public String bootstrapServers() { return kit.bootstrapServers(); }
    @Override public String bootstrapControllers() { return kit.bootstrapControllers(); }
    @Override public Map<Integer, KafkaBroker> brokers() { return new TreeMap<>(kit.brokers()); }
    @Override public Set<Integer> controllerIds() { return kit.layout.controllerNodes().keySet(); }
    @Override public List<Integer> brokerBoundPorts() { return brokerIds().stream().map(id -> kit.nodes.get(id).brokerPort()).toList(); }
    @Override public void shutdownBroker(int id) { kit.nodes.get(id).stopBroker(); }
    @Override public void startBroker(int id) { kit.nodes.get(id).startBroker(); }
    @Override public void waitForReadyBrokers() throws InterruptedException { kit.waitForReadyBrokers(); }
    @Override public Map<Integer, ControllerServer> controllers() { return kit.controllers(); }
    @Override public Optional<FaultHandlerException> firstFatalException() { throw internals(); }
    @Override public Optional<FaultHandlerException> firstNonFatalException() { throw internals(); }

    private static RuntimeException internals() { return new UnsupportedOperationException("the test needs broker internals"); }

    @Override
    public Set<GroupProtocol> supportedGroupProtocols() {
        return kit.layout.bootstrapMetadata().featureLevel("group.version") > 0 ? Set.of(GroupProtocol.CLASSIC, GroupProtocol.CONSUMER)
            : Set.of(GroupProtocol.CLASSIC);
    }

    private void awaitOnEachBroker(String what, java.util.function.Predicate<NodeProcess> condition) throws InterruptedException {
        for (NodeProcess node : kit.runningBrokers())
            TestUtils.waitForCondition(() -> condition.test(node), 60_000, 10, () -> what + " on broker " + node.id);
    }

    @Override
    public void ensureConsistentMetadata() throws InterruptedException {
        long offset = controllerIds().stream().mapToLong(id -> kit.nodes.get(id).metadataOffset()).max().orElseThrow();
        awaitOnEachBroker("metadata offset " + offset, node -> node.metadataOffset() >= offset);
    }

    @Override
    public void waitTopicCreation(String topic, int partitions) throws InterruptedException {
        awaitOnEachBroker("creation of " + topic, node -> BrokerView.partitions(node, topic).size() == partitions);
        ensureConsistentMetadata();
    }

    @Override
    public void waitTopicDeletion(String topic) throws InterruptedException {
        awaitOnEachBroker("deletion of " + topic, node -> BrokerView.partitions(node, topic).isEmpty() && BrokerView.logDirs(node).stream()
            .flatMap(dir -> Arrays.stream(dir.list())).noneMatch(name -> name.equals(topic + "-0") || name.startsWith(topic + "-0.")));
        ensureConsistentMetadata();
    }

    @Override
    public void waitAcls(AclBindingFilter filter, Collection<AccessControlEntry> entries) throws InterruptedException {
        awaitOnEachBroker("ACLs " + entries, node -> DescribeAclsResponse.aclBindings(
                node.<DescribeAclsResponse>call(new DescribeAclsRequest.Builder(filter).build()).acls())
            .stream().map(AclBinding::entry).collect(Collectors.toSet()).equals(Set.copyOf(entries)));
    }
}
