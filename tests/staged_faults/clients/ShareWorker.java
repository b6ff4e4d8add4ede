import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A member of a share group (KIP-932). A record that it has accepted counts as processed, unless the broker answers that the lock is gone.
 * After any other error the outcome is unknown: a broker that stops may have stored the acceptance, and then no member gets the record again.
 */
public class ShareWorker extends Consumers {
    static final int RENEWAL_MS = 10_000;
    final Map<String, Double> jobEndsMs = new HashMap<>();

    /** Works on a long job for one period between renewals of its lock (KIP-1222). Returns true if the job is finished. */
    boolean continueJob(ConsumerRecord<byte[], byte[]> record) throws InterruptedException {
        double endMs = jobEndsMs.computeIfAbsent(nameOf(record), name -> nowMs() + number("job_ms"));
        sleepWhileSet("job_ms", Math.min(RENEWAL_MS, endMs - nowMs()));
        return nowMs() >= endMs;
    }

    void consume(KafkaShareConsumer<byte[], byte[]> consumer) throws InterruptedException {
        consumer.subscribe(List.of(options.get("topics")));
        while (number("stop") == 0) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) {
                continue;
            }
            var accepted = new ArrayList<ConsumerRecord<byte[], byte[]>>();
            for (var record : records) {
                if (number("release") > 0) {
                    consumer.acknowledge(record, AcknowledgeType.RELEASE);
                    report("released");
                } else if (isMarked(record.value()) && !continueJob(record)) {
                    consumer.acknowledge(record, AcknowledgeType.RENEW);
                    report("renewed");
                } else {
                    work();
                    consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                    accepted.add(record);
                }
            }
            finishBatch();
            consumer.commitSync().forEach((partition, error) -> error.ifPresent(cause -> {
                reportError(cause);
                if (cause instanceof InvalidRecordStateException) {
                    accepted.removeIf(record -> record.partition() == partition.partition());
                }
            }));
            accepted.forEach(record -> processed.append(' ').append(nameOf(record)));
            reportProcessed();
        }
    }

    @Override
    void runClient(Map<String, Object> settings) throws InterruptedException {
        settings.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consume(consumer);
        }
    }
}
