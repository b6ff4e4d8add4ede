// A consume-transform-produce loop for test_exactly_once.py. It doubles each number, and aborts every fifth transaction.
// Usage: ExactlyOnceLoop BOOTSTRAP NAME
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

public class ExactlyOnceLoop {
    public static void main(String[] args) throws Exception {
        String name = args[1];
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "transactional.id", name, "group.id", name,
                "group.protocol", "consumer", "isolation.level", "read_committed", "auto.offset.reset", "earliest", "enable.auto.commit", false);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        producer.initTransactions();
        consumer.subscribe(List.of("input"));
        for (int count = 0; ; ) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) continue;
            producer.beginTransaction();
            try {
                for (var record : records) {
                    producer.send(new ProducerRecord<>(name, record.partition(), null, "" + 2 * Long.parseLong(record.value())));
                }
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                Thread.sleep(100);
                if (++count % 5 != 0) {
                    producer.commitTransaction();
                    continue;
                }
            } catch (KafkaException e) {
                System.out.println("Aborting after " + e + ", caused by " + e.getCause());
            }
            producer.abortTransaction(); // This throws after a fatal error, which fails the test.
            // Resuming from the broker's offsets, and not from remembered ones, checks that the abort discarded the new offsets.
            consumer.committed(consumer.assignment()).forEach((partition, at) -> consumer.seek(partition, at == null ? 0 : at.offset()));
        }
    }
}
