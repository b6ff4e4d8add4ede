package org.apache.kafka.common.test;

import java.io.File;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import kafka.cluster.Partition;
import kafka.server.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.*;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.storage.internals.checkpoint.*;
import org.apache.kafka.storage.internals.log.*;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/** Stands in for Kafka's BrokerServer. */
public final class BrokerView extends NodeView {
    BrokerView(NodeProcess node) { super(node, true); }

    public static MetadataResponse metadata(NodeProcess node, List<String> topics) {
        return node.call(new MetadataRequest.Builder(topics, false).build());
    }

    /** The partitions of a topic in the broker's metadata; empty if the topic does not exist there. */
    public static List<MetadataResponse.PartitionMetadata> partitions(NodeProcess node, String topic) {
        return metadata(node, List.of(topic)).topicMetadata().iterator().next().partitionMetadata();
    }

    private Map<String, String> configs(ConfigResource.Type type, String name) {
        DescribeConfigsResponse response = node.call(new DescribeConfigsRequest.Builder(new DescribeConfigsRequestData().setResources(
            List.of(new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(type.id()).setResourceName(name)
                .setConfigurationKeys(null)))).build());
        Map<String, String> values = new HashMap<>();
        for (var config : response.data().results().get(0).configs()) if (config.value() != null) values.put(config.name(), config.value());
        return values;
    }

    private String setting(String name) { return configs(ConfigResource.Type.BROKER, String.valueOf(node.id)).get(name); }

    public static List<File> logDirs(NodeProcess node) {
        return Arrays.stream(node.settings.getProperty("log.dirs").split(",")).map(File::new).toList();
    }

    public void startup() { node.startBroker(); }
    public void shutdown() { node.stopBroker(); }
    public void shutdown(Duration timeout) { node.stopBroker(); }
    public boolean isShutdown() { return !node.isBrokerRunning(); }
    public BrokerState brokerState() { return node.isBrokerRunning() ? BrokerState.RUNNING : BrokerState.SHUTTING_DOWN; }
    public Object dataPlaneRequestProcessor() { return config(); }
    public Object lifecycleManager() { return this; }
    public long brokerEpoch() { return image().cluster().broker(node.id).epoch(); }
    public Object loader() { return this; }
    public long lastAppliedOffset() { return node.isBrokerRunning() ? node.metadataOffset() : Long.MAX_VALUE; }

    public void awaitShutdown() throws InterruptedException {
        while (node.isBrokerRunning()) Thread.sleep(10);
    }

    /** The tests create the internal topics themselves, with the configs that Kafka's coordinators would choose. */
    public Object groupCoordinator() { return this; }
    public Object transactionCoordinator() { return this; }
    public Properties groupMetadataTopicConfigs() { return internalTopicConfigs("producer", "offsets.topic.segment.bytes"); }

    public Properties transactionTopicConfigs() {
        Properties configs = internalTopicConfigs("uncompressed", "transaction.state.log.segment.bytes");
        configs.put("min.insync.replicas", setting("transaction.state.log.min.isr"));
        return configs;
    }

    private Properties internalTopicConfigs(String compression, String segmentSetting) {
        Properties configs = new Properties();
        configs.putAll(Map.of("cleanup.policy", "compact", "compression.type", compression, "segment.bytes", setting(segmentSetting)));
        return configs;
    }

    public Object metadataCache() {
        return new Object() {
            public Object currentImage() { return image(); }
            public List<Node> getAliveBrokerNodes(ListenerName listener) { return List.copyOf(metadata(node, List.of()).brokers()); }
            public Optional<Integer> numPartitions(String topic) { return Optional.of(partitions(node, topic).size()).filter(count -> count > 0); }

            public Optional<LeaderAndIsr> getLeaderAndIsr(String topic, int partition) {
                return partitions(node, topic).stream().filter(state -> state.partition() == partition).findFirst()
                    .map(state -> new LeaderAndIsr(state.leaderId.orElse(LeaderAndIsr.NO_LEADER), state.inSyncReplicaIds));
            }
        };
    }

    private Optional<Path> directory(TopicPartition partition) {
        return logDirs(node).stream().map(dir -> dir.toPath().resolve(partition.toString())).filter(Files::exists).findFirst();
    }

    /** Asks the broker if it is running, because Barnabas creates a log's directory only with its first record. */
    private boolean hasLog(TopicPartition partition) {
        if (!node.isBrokerRunning()) return directory(partition).isPresent();
        DescribeLogDirsResponse response = node.call(new DescribeLogDirsRequest.Builder(new DescribeLogDirsRequestData().setTopics(null)).build());
        return response.data().results().stream().flatMap(dir -> dir.topics().stream()).filter(topic -> topic.name().equals(partition.topic()))
            .flatMap(topic -> topic.partitions().stream()).anyMatch(log -> log.partitionIndex() == partition.partition());
    }

    private Option<UnifiedLog> log(TopicPartition partition) {
        if (!hasLog(partition)) return Option.empty();
        return Option.apply(view(UnifiedLog.class, new Object() {
            private List<File> segments() { return directory(partition).map(path -> files(path, ".log")).orElse(List.of()); }
            public LogConfig config() { return new LogConfig(configs(ConfigResource.Type.TOPIC, partition.topic())); }

            public List<LogSegment> logSegments() {
                return segments().stream().map(file -> view(LogSegment.class, new Object() {
                    public FileRecords log() throws Exception { return FileRecords.open(file, false); }
                })).toList();
            }

            public long logEndOffset() {
                long end = 0;
                for (File segment : segments()) for (var batch : records(segment).batches()) end = batch.nextOffset();
                return end;
            }

            /** No request rolls a log, so this adds an empty segment while the broker is stopped. */
            public Object roll() throws Exception {
                node.stopBroker();
                LogFileUtils.logFile(directory(partition).orElseThrow().toFile(), logEndOffset()).createNewFile();
                node.settings.putIfAbsent("log.cleaner.backoff.ms", "100"); // Each restart begins that wait anew.
                node.startBroker();
                return new Object();
            }

            public long highWatermark() {
                FetchResponse response = node.call(FetchRequest.Builder.forConsumer((short) 12, 0, 0,
                    Map.of(partition, new FetchRequest.PartitionData(Uuid.ZERO_UUID, 0, -1, 1, Optional.empty()))).build());
                return response.data().responses().get(0).partitions().get(0).highWatermark();
            }
        }));
    }

    public Object logManager() {
        return new Object() {
            public boolean getLog$default$2() { return false; }
            public Option<UnifiedLog> getLog(TopicPartition partition, boolean future) { return log(partition); }
            public scala.collection.Seq<File> liveLogDirs() { return CollectionConverters.asScala(logDirs(node)).toList(); }
            public Object cleaner() { return this; }

            public boolean awaitCleaned(TopicPartition partition, long offset, long timeoutMs) throws Exception {
                File file = directory(partition).orElseThrow().resolveSibling("cleaner-offset-checkpoint").toFile();
                TestUtils.waitForCondition(() -> file.exists() &&
                    NodeProcess.unchecked(() -> new OffsetCheckpointFile(file, null).read()).getOrDefault(partition, -1L) >= offset,
                    timeoutMs, "compaction of " + partition);
                return true;
            }

            public ProducerStateManagerConfig producerStateManagerConfig() {
                return new ProducerStateManagerConfig(Integer.parseInt(setting("producer.id.expiration.ms")), true);
            }
        };
    }

    public Object replicaManager() {
        return new Object() {
            public Object metadataCache() { return BrokerView.this.metadataCache(); }
            public Option<UnifiedLog> localLog(TopicPartition partition) { return log(partition); }

            public Option<Partition> onlinePartition(TopicPartition partition) {
                if (!node.isBrokerRunning()) return Option.empty();
                return Option.apply(partitions(node, partition.topic()).stream()
                    .filter(state -> state.partition() == partition.partition() && state.replicaIds.contains(node.id))
                    .map(state -> view(Partition.class, new Object() {
                        public Option<Integer> leaderIdIfLocal() { return Option.apply(state.leaderId.filter(id -> id == node.id).orElse(null)); }
                        public Option<UnifiedLog> leaderLogIfLocal() { return leaderIdIfLocal().flatMap(id -> log(partition)); }
                    })).findFirst().orElse(null));
            }

            public HostedPartition<Partition> getPartition(TopicPartition partition) {
                return hasLog(partition) ? new HostedPartition.Online<>(onlinePartition(partition).get()) : new HostedPartition.None<>();
            }
        };
    }
}
