import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs Kafka's Java producer with its default settings, at a fixed rate and with random keys.
 *
 * Each line of standard input is one run: ADDRESS TOPIC COUNT RECORD_BYTES RECORDS_PER_SECOND. The answer is one line
 * of latencies in microseconds, counted from the scheduled times. One JVM serves all runs, so that it stays warm.
 */
public class RateProducer {
    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            StringBuilder answer = new StringBuilder();
            System.gc(); // The heap is large enough for a run to need no collection.
            try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", words[0]),
                    new ByteArraySerializer(), new ByteArraySerializer())) {
                byte[] value = new byte[Integer.parseInt(words[3])];
                int rate = Integer.parseInt(words[4]);
                producer.send(new ProducerRecord<>(words[1], value)).get(); // Connecting is not part of any latency.
                produce(producer, words[1], value, rate / 5, rate); // Nor is a producer's first batch in a partition.
                for (long latencyNs : produce(producer, words[1], value, Integer.parseInt(words[2]), rate)) {
                    answer.append(latencyNs / 1000).append(' ');
                }
            }
            System.out.println(answer);
        }
    }

    static long[] produce(KafkaProducer<byte[], byte[]> producer, String topic, byte[] value, int count, int rate) {
        long[] latenciesNs = new long[count];
        Random random = new Random(1);
        long startNs = System.nanoTime();
        for (int i = 0; i < count; i++) {
            int index = i;
            long dueNs = startNs + i * 1_000_000_000L / rate;
            byte[] key = new byte[8];
            random.nextBytes(key);
            while (System.nanoTime() < dueNs) {
                LockSupport.parkNanos(dueNs - System.nanoTime());
            }
            producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
                if (error != null) {
                    error.printStackTrace();
                    Runtime.getRuntime().halt(1);
                }
                latenciesNs[index] = System.nanoTime() - dueNs;
            });
        }
        producer.flush();
        return latenciesNs;
    }
}
