package org.apache.kafka.common.test;

import java.io.File;
import java.lang.reflect.*;
import java.time.Duration;
import java.util.*;
import kafka.cluster.Partition;
import kafka.log.LogManager;
import kafka.server.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.MetadataCache;
import org.apache.kafka.storage.internals.log.*;
import org.mockito.*;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/** The parts of Kafka's broker object that can be observed from outside the process, by requests or in the log directories. */
public final class BrokerView {
    private final NodeProcess node;
    private KafkaConfig config;

    private BrokerView(NodeProcess node) { this.node = node; }

    static KafkaBroker of(NodeProcess node) { return view(KafkaBroker.class, new BrokerView(node)); }

    /** Returns a `type` whose methods call those of `target` with the same signature. Any other method throws. */
    private static <T> T view(Class<T> type, Object target) {
        InvocationHandler handler = (self, method, arguments) -> {
            try {
                Method own = target.getClass().getMethod(method.getName(), method.getParameterTypes());
                own.setAccessible(true);
                return own.invoke(target, arguments);
            } catch (NoSuchMethodException e) {
                throw new UnsupportedOperationException("the test needs broker internals: " + method);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        if (type.isInterface()) return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
        return Mockito.mock(type, Mockito.withSettings().mockMaker(MockMakers.SUBCLASS).stubOnly()
            .defaultAnswer(call -> handler.invoke(null, call.getMethod(), call.getRawArguments())));
    }

    public static MetadataResponse metadata(NodeProcess node, List<String> topics) {
        return node.call(new MetadataRequest.Builder(topics, false).build());
    }

    /** The partitions of a topic in the broker's metadata; empty if the topic does not exist there. */
    public static List<MetadataResponse.PartitionMetadata> partitions(NodeProcess node, String topic) {
        return metadata(node, List.of(topic)).topicMetadata().iterator().next().partitionMetadata();
    }

    private static String setting(NodeProcess node, String name) {
        DescribeConfigsResponse response = node.call(new DescribeConfigsRequest.Builder(new DescribeConfigsRequestData().setResources(
            List.of(new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(ConfigResource.Type.BROKER.id())
                .setResourceName(String.valueOf(node.id)).setConfigurationKeys(List.of(name))))).build());
        return response.data().results().get(0).configs().get(0).value();
    }

    public static List<File> logDirs(NodeProcess node) {
        return Arrays.stream(node.settings.getProperty("log.dirs").split(",")).map(File::new).toList();
    }

    public void startup() { node.startBroker(); }
    public void shutdown() { node.stopBroker(); }
    public void shutdown(Duration timeout) { node.stopBroker(); }
    public boolean isShutdown() { return !node.isBrokerRunning(); }
    public BrokerState brokerState() { return node.isBrokerRunning() ? BrokerState.RUNNING : BrokerState.SHUTTING_DOWN; }
    public int boundPort(ListenerName listener) { return node.port(listener.value()); }

    public void awaitShutdown() throws InterruptedException {
        while (node.isBrokerRunning()) Thread.sleep(10);
    }

    public KafkaConfig config() {
        if (config == null) config = new KafkaConfig(node.settings(true), false);
        return config;
    }

    public MetadataCache metadataCache() {
        return view(MetadataCache.class, new Object() {
            public List<Node> getAliveBrokerNodes(ListenerName listener) { return List.copyOf(metadata(node, List.of()).brokers()); }
        });
    }

    /** Asks the broker if it is running, because Barnabas creates a log's directory only with its first record. */
    private boolean hasLog(TopicPartition partition) {
        if (!node.isBrokerRunning()) return logDirs(node).stream().anyMatch(dir -> new File(dir, partition.toString()).exists());
        DescribeLogDirsResponse response = node.call(new DescribeLogDirsRequest.Builder(new DescribeLogDirsRequestData().setTopics(null)).build());
        return response.data().results().stream().flatMap(dir -> dir.topics().stream()).filter(topic -> topic.name().equals(partition.topic()))
            .flatMap(topic -> topic.partitions().stream()).anyMatch(log -> log.partitionIndex() == partition.partition());
    }

    private Option<UnifiedLog> log(TopicPartition partition) {
        if (!hasLog(partition)) return Option.empty();
        return Option.apply(view(UnifiedLog.class, new Object() {
            public long highWatermark() {
                FetchResponse response = node.call(FetchRequest.Builder.forConsumer((short) 12, 0, 0,
                    Map.of(partition, new FetchRequest.PartitionData(Uuid.ZERO_UUID, 0, -1, 1, Optional.empty()))).build());
                return response.data().responses().get(0).partitions().get(0).highWatermark();
            }
        }));
    }

    public LogManager logManager() {
        return view(LogManager.class, new Object() {
            public Option<UnifiedLog> getLog(TopicPartition partition, boolean future) { return log(partition); }
            public scala.collection.Seq<File> liveLogDirs() { return CollectionConverters.asScala(logDirs(node)).toList(); }

            public ProducerStateManagerConfig producerStateManagerConfig() {
                return new ProducerStateManagerConfig(Integer.parseInt(setting(node, "producer.id.expiration.ms")), true);
            }
        });
    }

    public ReplicaManager replicaManager() {
        return view(ReplicaManager.class, new Object() {
            public Option<UnifiedLog> localLog(TopicPartition partition) { return log(partition); }

            public Option<Partition> onlinePartition(TopicPartition partition) {
                if (!node.isBrokerRunning()) return Option.empty();
                return Option.apply(partitions(node, partition.topic()).stream()
                    .filter(state -> state.partition() == partition.partition() && state.replicaIds.contains(node.id))
                    .map(state -> view(Partition.class, new Object() {
                        public Option<Integer> leaderIdIfLocal() { return Option.apply(state.leaderId.filter(id -> id == node.id).orElse(null)); }
                    })).findFirst().orElse(null));
            }
        });
    }
}
