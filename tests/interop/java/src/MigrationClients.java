// The Java clients of test_migration.py, which read the topic "orders" until they are killed. The argument is a properties file.
import java.io.FileReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

public class MigrationClients {
    /** Prints "received PARTITION VALUE" for each delivery, and "accepted PARTITION VALUE" once the broker has confirmed that. */
    static void runShareConsumer(Properties config) {
        config.put("group.id", "workers");
        config.put("share.acknowledgement.mode", "explicit");
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"));
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            for (var record : records) {
                System.out.println("received " + record.partition() + " " + record.value());
                consumer.acknowledge(record, AcknowledgeType.ACCEPT);
            }
            consumer.commitSync().forEach((partition, error) -> {
                for (var record : records.records(partition.topicPartition())) {
                    System.out.println((error.isEmpty() ? "accepted " : "unconfirmed ") + record.partition() + " " + record.value());
                }
            });
        }
    }

    /** Repartitions the numbers by their last digit, and writes every running sum to the topic "sums". */
    static void startStreams(Properties config, Path stateDirectory) {
        config.put("application.id", "adder");
        config.put("group.protocol", "streams");
        config.put("state.dir", stateDirectory.toString());
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("statestore.cache.max.bytes", 0);
        config.put("commit.interval.ms", 500);
        config.put("transaction.timeout.ms", 120000);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        var builder = new StreamsBuilder();
        builder.<String, String>stream("orders")
                .groupBy((key, value) -> value.substring(value.length() - 1))
                .reduce((sum, value) -> "" + (Long.parseLong(sum) + Long.parseLong(value)), Materialized.as(Stores.inMemoryKeyValueStore("sums")))
                .toStream().to("sums");
        var streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> fail(error));
        streams.start();
    }

    static <T> T fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
        return null;
    }

    public static void main(String[] args) throws Exception {
        var config = new Properties();
        try (var file = new FileReader(args[0])) {
            config.load(file);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        startStreams((Properties) config.clone(), Path.of(args[0]).resolveSibling("streams"));
        runShareConsumer(config);
    }
}
