import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Two producers that are not idempotent. tests/support/leader_moves.py describes the arguments, the input and the output. */
public class PlainProducers {
    static final AtomicLong failed = new AtomicLong(), longestNs = new AtomicLong();

    static KafkaProducer<String, String> open(String brokers, String acks) {
        return new KafkaProducer<>(Map.of("bootstrap.servers", brokers, "acks", acks, "enable.idempotence", "false"),
                                   new StringSerializer(), new StringSerializer());
    }

    public static void main(String[] args) throws Exception {
        int partitions = Integer.parseInt(args[2]), perSecond = Integer.parseInt(args[3]);
        var producers = Map.of("1", open(args[0], "1"), "all", open(args[0], "all"));
        long sent = 0, began = System.nanoTime();
        for (int command = 0; command != 'q'; Thread.sleep(2)) {
            for (; sent <= (System.nanoTime() - began) / 1e9 * perSecond; sent++) {
                for (var entry : producers.entrySet()) {
                    long at = System.nanoTime();
                    String value = "java acks=" + entry.getKey() + ":" + sent;
                    entry.getValue().send(new ProducerRecord<>(args[1], (int) (sent % partitions), null, value), (ignored, error) -> {
                        longestNs.accumulateAndGet(System.nanoTime() - at, Math::max);
                        failed.addAndGet(error == null ? 0 : 1);
                    });
                }
            }
            if (System.in.available() > 0) {
                command = System.in.read();
                producers.values().forEach(KafkaProducer::flush);
                System.out.println(sent + " " + failed + " " + longestNs.getAndSet(0) / 1000000);
            }
        }
    }
}
