// Runs a consumer group and a producer for each topic. Each input line "TOPIC VALUE" is produced, and each consumed
// record or error is printed in that form. A topic whose name contains "kip848" uses the consumer protocol.
//   EchoClients BROKERS TOPIC...
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

public class EchoClients {
    static void consume(String brokers, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", brokers, "group.id", topic, "auto.offset.reset", "earliest",
                "group.protocol", topic.contains("kip848") ? "consumer" : "classic", "allow.auto.create.topics", false);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            try {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(topic + " " + record.value()));
            } catch (KafkaException e) {
                System.out.println(topic + " consumer error: " + e);
            }
        }
    }

    public static void main(String[] args) {
        var producers = new HashMap<String, Producer<String, String>>();
        for (String topic : Arrays.copyOfRange(args, 1, args.length)) {
            producers.put(topic, new KafkaProducer<>(Map.of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer()));
            new Thread(() -> consume(args[0], topic)).start();
        }
        for (var input = new Scanner(System.in); input.hasNext();) {
            String topic = input.next();
            producers.get(topic).send(new ProducerRecord<>(topic, input.next()), (metadata, e) -> {
                if (e != null) System.out.println(topic + " producer error: " + e);
            });
        }
        System.exit(0);
    }
}
