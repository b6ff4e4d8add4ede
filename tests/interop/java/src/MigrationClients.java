// The Java clients of migration.py, which runs them inside Tools. The arguments are share|streams PROPERTIES_FILE GROUP.
import java.io.FileReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.Consumed;

public class MigrationClients {
    /** Prints and acknowledges the next records of the topic "jobs" in a share group. */
    static void share(Properties config) {
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            for (var record : consumer.poll(Duration.ofMinutes(3))) System.out.println("received " + record.value());
            consumer.commitSync();
        }
    }

    /** Prints and commits the next record of the topic "jobs" in a streams group. */
    static void streams(Properties config) throws InterruptedException {
        var received = new LinkedBlockingQueue<String>();
        var builder = new StreamsBuilder();
        builder.stream("jobs", Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> received.add(value));
        config.put("group.protocol", "streams");
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.start();
            System.out.println("received " + received.poll(3, TimeUnit.MINUTES));
            streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }
    }

    public static void main(String[] args) throws Exception {
        var config = new Properties();
        try (var file = new FileReader(args[1])) {
            config.load(file);
        }
        if (args[0].equals("share")) {
            config.put("group.id", args[2]);
            share(config);
        } else {
            config.put("application.id", args[2]);
            config.put("state.dir", Path.of(args[1]).resolveSibling("streams").toString());
            streams(config);
        }
    }
}
