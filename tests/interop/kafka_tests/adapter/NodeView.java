package org.apache.kafka.common.test;

import java.io.File;
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.raft.*;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.*;
import org.mockito.*;

/**
 * The parts of Kafka's broker and controller objects that can be observed from outside the process, by requests or in the log
 * directories. The public methods of this class and its subclasses have the names and parameters of Kafka's.
 */
public abstract class NodeView {
    final NodeProcess node;
    private final boolean asBroker;
    private KafkaConfig config;

    NodeView(NodeProcess node, boolean asBroker) {
        this.node = node;
        this.asBroker = asBroker;
    }

    /**
     * Returns a `type` whose methods call those of `target` with the same signature. Any other method throws. A result that does not
     * have the declared type is wrapped in the same way.
     */
    static <T> T view(Class<T> type, Object target) {
        InvocationHandler handler = (self, method, arguments) -> {
            try {
                Method own = target.getClass().getMethod(method.getName(), method.getParameterTypes());
                own.setAccessible(true);
                Object result = own.invoke(target, arguments);
                Class<?> declared = method.getReturnType();
                return declared.isPrimitive() || declared.isInstance(result) ? result : view(declared, result);
            } catch (NoSuchMethodException e) {
                throw new UnsupportedOperationException("the test needs broker internals: " + method);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        if (type.isInterface()) return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
        return Mockito.mock(type, Mockito.withSettings().stubOnly()
            .mockMaker(Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS)
            .defaultAnswer(call -> handler.invoke(null, call.getMethod(), call.getRawArguments())));
    }

    static List<File> files(Path directory, String suffix) {
        return Arrays.stream(directory.toFile().listFiles((parent, name) -> name.endsWith(suffix))).sorted().toList();
    }

    static MemoryRecords records(File segment) {
        return MemoryRecords.readableRecords(ByteBuffer.wrap(NodeProcess.unchecked(() -> Files.readAllBytes(segment.toPath()))));
    }

    private Path metadataLog() { return Path.of(node.settings.getProperty("metadata.log.dir"), "__cluster_metadata-0"); }

    /** Replays the node's metadata log with Kafka's code, as far as the node has applied it. No test is long enough to lose a segment. */
    MetadataImage image() {
        long applied = node.isRunning() ? node.metadataOffset() : Long.MAX_VALUE;
        MetadataDelta delta = new MetadataDelta.Builder().build();
        for (File segment : files(metadataLog(), ".log"))
            for (var batch : records(segment).batches())
                if (!batch.isControlBatch() && batch.lastOffset() <= applied)
                    for (var record : batch) {
                        var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
                        if (!(message instanceof BeginTransactionRecord || message instanceof EndTransactionRecord)) delta.replay(message);
                    }
        return delta.apply(MetadataProvenance.EMPTY);
    }

    LeaderAndEpoch quorumLeader() {
        return new FileQuorumStateStore(metadataLog().resolve("quorum-state").toFile()).readElectionState()
            .map(state -> new LeaderAndEpoch(state.optionalLeaderId(), state.epoch())).orElse(LeaderAndEpoch.UNKNOWN);
    }

    public int boundPort(ListenerName listener) { return node.port(listener.value()); }
    public Object socketServer() { return this; }
    public Object sharedServer() { return this; }

    /** The static settings. */
    public KafkaConfig config() {
        if (config == null) config = new KafkaConfig(node.settings(asBroker), false);
        return config;
    }

    public Object raftManager() {
        return new Object() {
            public Object client() { return this; }
            public Object raftLog() { return this; }
            public LeaderAndEpoch leaderAndEpoch() { return quorumLeader(); }
            public LogOffsetMetadata endOffset() { return new LogOffsetMetadata(node.metadataOffset() + 1); }
            public void shutdown() { node.terminate(); }

            public CompletableFuture<Void> shutdown(int timeoutMs) {
                shutdown();
                return CompletableFuture.completedFuture(null);
            }

            public Optional<OffsetAndEpoch> latestSnapshotId() {
                return files(metadataLog(), ".checkpoint").stream().map(file -> file.getName().split("[-.]"))
                    .map(name -> new OffsetAndEpoch(Long.parseLong(name[0]), Integer.parseInt(name[1])))
                    .filter(id -> id.offset() > 0).max(Comparator.naturalOrder());
            }

            public Optional<RawSnapshotReader> latestSnapshot() { return latestSnapshotId().map(id -> FileRawSnapshotReader.open(metadataLog(), id)); }
        };
    }
}
