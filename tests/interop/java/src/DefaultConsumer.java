// Runs one consumer with default settings, apart from the given ones, and prints the value of each
// record, until its standard input ends.
//   DefaultConsumer BROKERS TOPIC [KEY=VALUE...]
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class DefaultConsumer {
    public static void main(String[] args)
    {
        var config =
            new HashMap<String, Object>(Map.of("bootstrap.servers", args[0], "group.id", args[1]));
        Arrays.stream(args)
            .skip(2)
            .map(setting -> setting.split("=", 2))
            .forEach(pair -> config.put(pair[0], pair[1]));
        Thread input = Thread.ofVirtual().start(() -> new Scanner(System.in).hasNext());
        try (var consumer =
                 new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            while (input.isAlive()) {
                consumer.poll(Duration.ofMillis(200))
                    .forEach(record -> System.out.println(record.value()));
            }
        }
    }
}
