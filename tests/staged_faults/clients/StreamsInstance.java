import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** An instance of a Kafka Streams application that keeps every record in a state store. */
public class StreamsInstance extends Consumers implements StateRestoreListener {
    class Keeper extends ContextualProcessor<byte[], byte[], Void, Void> {
        @Override
        public void process(Record<byte[], byte[]> record) {
            String name = nameOf(context().recordMetadata().orElseThrow().partition(), record.value());
            try {
                if (isMarked(record.value())) {
                    handleMarked();
                    while (number("retry_ms") > 0) {
                        report("retrying");
                        sleep((long) number("retry_ms"));
                        if (number("stop") > 0) {
                            throw new IllegalStateException("the application stops without having processed " + name);
                        }
                    }
                }
            } catch (InterruptedException error) {
                throw new IllegalStateException(error);
            }
            context().<KeyValueStore<String, byte[]>>getStateStore("records").put(name, record.value());
            report("processed " + name);
        }
    }

    @Override
    public void onRestoreStart(TopicPartition partition, String store, long from, long to) {}

    @Override
    public void onBatchRestored(TopicPartition partition, String store, long offset, long count) {
        report("restoring");
        try {
            sleepWhileSet("restore_ms", count * number("restore_ms"));
        } catch (InterruptedException error) {
            currentThread().interrupt();
        }
    }

    @Override
    public void onRestoreEnd(TopicPartition partition, String store, long count) {}

    static String activePartitions(KafkaStreams streams) {
        var line = new StringBuilder();
        if (streams.state() == KafkaStreams.State.RUNNING) {
            streams.metadataForLocalThreads().stream().flatMap(thread -> thread.activeTasks().stream())
                .map(task -> task.taskId().partition()).sorted().forEach(partition -> line.append(' ').append(partition));
        }
        return line.toString();
    }

    @Override
    void runClient(Map<String, Object> settings) throws InterruptedException {
        var properties = new Properties();
        properties.putAll(settings);
        properties.put("application.id", properties.remove("group.id"));
        // Each instance starts without local state, like a container without a volume.
        properties.put("state.dir", options.get("state.dir") + "/" + options.get("client.id"));
        var bytes = Serdes.ByteArray();
        var topology = new Topology().addSource("input", bytes.deserializer(), bytes.deserializer(), options.get("topics"))
            .addProcessor("keeper", Keeper::new, "input")
            .addStateStore(Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("records"), Serdes.String(), bytes), "keeper");
        try (var streams = new KafkaStreams(topology, properties)) {
            streams.setGlobalStateRestoreListener(this);
            streams.start();
            for (String assigned = ""; number("stop") == 0; sleep(500)) {
                if (streams.state() == KafkaStreams.State.ERROR) {
                    throw new IllegalStateException("the stream thread has failed");
                }
                String current = activePartitions(streams);
                if (!current.equals(assigned)) {
                    assigned = current;
                    report("assigned" + assigned);
                }
            }
        }
    }
}
