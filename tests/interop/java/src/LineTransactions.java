import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/** Prints "ready", writes each line of its input to the topic "lines" in a transaction, and prints "committed" or "aborted". */
public class LineTransactions {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "transactional.id", "lines");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            System.out.println("ready");
            var input = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = input.readLine()) != null;) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("lines", line));
                try {
                    producer.commitTransaction();
                    System.out.println("committed");
                } catch (KafkaException e) {
                    System.err.println(e + ", caused by " + e.getCause());
                    producer.abortTransaction(); // This throws after a fatal error.
                    System.out.println("aborted");
                }
            }
        }
    }
}
