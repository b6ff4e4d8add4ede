import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer with acks=0. tests/interop/test_acks_zero.py describes the input and the output. Usage: BROKERS TOPIC */
public class AcksZeroProducer {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "acks", "0");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(value ->
                producer.send(new ProducerRecord<>(args[1], value, value), (_, error) -> {
                    if (error != null) System.out.println(error);
                }));
        }
    }
}
