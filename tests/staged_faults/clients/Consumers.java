import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Runs each consumer in a thread. applications.py describes the input and the output. */
public class Consumers extends Thread {
    final Map<String, String> options = new ConcurrentHashMap<>();
    final StringBuilder processed = new StringBuilder();
    double busyUntilMs;
    boolean isRewound;

    static double nowMs() {
        return System.nanoTime() / 1e6;
    }

    double number(String key) {
        return Double.parseDouble(options.getOrDefault(key, "0"));
    }

    void report(String event) {
        System.out.println(options.get("client.id") + " " + event);
    }

    void reportError(Exception error) {
        report("error " + error.toString().replace('\n', ' '));
    }

    static boolean isMarked(byte[] value) {
        return value[4] != 0;
    }

    static String nameOf(int partition, byte[] value) {
        return partition + ":" + ByteBuffer.wrap(value).getInt();
    }

    static String nameOf(ConsumerRecord<byte[], byte[]> record) {
        return nameOf(record.partition(), record.value());
    }

    /** Ends early if the member must stop, or if the option is set to 0. */
    void sleepWhileSet(String key, double durationMs) throws InterruptedException {
        for (double endMs = nowMs() + durationMs; nowMs() < endMs && number(key) > 0 && number("stop") == 0;) {
            sleep((long) Math.max(1, Math.min(250, endMs - nowMs())));
        }
    }

    void handleMarked() throws InterruptedException {
        reportProcessed();
        if (options.containsKey("exit")) {
            report("crashing");
            if (options.get("exit").equals("kill")) {
                sleep(Long.MAX_VALUE);
            }
            throw new IllegalStateException("the handler failed");
        }
        sleep((long) number("job_ms"));
    }

    void finishBatch() throws InterruptedException {
        if (number("batch_ms") > 0) {
            report("blocked");
            sleepWhileSet("batch_ms", number("batch_ms"));
        }
    }

    void reportProcessed() {
        if (processed.length() > 0) {
            report("processed" + processed);
            processed.setLength(0);
        }
    }

    /** Sleeps for several records at once, and makes up for a late wake-up, so that the rate does not depend on the machine's load. */
    void work() throws InterruptedException {
        busyUntilMs = Math.max(busyUntilMs, nowMs() - 500) + number("record_ms");
        long aheadMs = (long) (busyUntilMs - nowMs());
        if (aheadMs > 200) {
            reportProcessed();
            sleep(aheadMs);
        }
    }

    void process(KafkaConsumer<byte[], byte[]> consumer, ConsumerRecords<byte[], byte[]> records) throws InterruptedException {
        for (var partition : records.partitions().stream().sorted(Comparator.comparing(TopicPartition::partition)).toList()) {
            for (var record : records.records(partition)) {
                if (isMarked(record.value()) && number("retry_ms") > 0) {
                    report("retrying");
                    consumer.seek(partition, record.offset());
                    sleep((long) number("retry_ms"));
                    break;
                }
                if (isMarked(record.value())) {
                    handleMarked();
                }
                processed.append(' ').append(nameOf(record));
                work();
            }
            if (number("commit_each") > 0) {
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(consumer.position(partition))));
            }
        }
        reportProcessed();
    }

    void consume(KafkaConsumer<byte[], byte[]> consumer) throws InterruptedException {
        var topics = List.of(options.get("topics").split(","));
        if (number("assign") > 0) {
            consumer.assign(IntStream.range(0, (int) number("assign")).mapToObj(p -> new TopicPartition(topics.get(0), p)).toList());
        } else {
            consumer.subscribe(topics);
        }
        Set<TopicPartition> assigned = Set.of();
        while (number("stop") == 0) {
            if (number("rewind") > 0 && !isRewound) {
                isRewound = true;
                consumer.assignment().forEach(p -> consumer.seek(p, Math.max(consumer.position(p) - (long) number("rewind"), 0)));
                report("rewound");
            }
            var records = consumer.poll(Duration.ofSeconds(1));
            if (!assigned.equals(consumer.assignment())) {
                assigned = Set.copyOf(consumer.assignment());
                var line = new StringBuilder("assigned");
                assigned.stream().filter(p -> p.topic().equals(topics.get(0))).forEach(p -> line.append(' ').append(p.partition()));
                report(line.toString());
            }
            process(consumer, records);
            if (!records.isEmpty() && "false".equals(options.get("enable.auto.commit")) && number("commit_each") == 0 && !isRewound) {
                consumer.commitSync();
            }
            if (!records.isEmpty() && number("crash") > 0) {
                throw new KafkaException("the handler failed");
            }
            if (!records.isEmpty()) {
                finishBatch();
            }
        }
    }

    void runClient(Map<String, Object> settings) throws InterruptedException {
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consume(consumer);
        }
    }

    @Override
    public void run() {
        var settings = new HashMap<String, Object>(options);
        settings.keySet().removeIf(key -> !key.contains("."));
        try {
            while (number("stop") == 0) {
                try {
                    runClient(settings);
                } catch (KafkaException | IllegalStateException error) {
                    reportError(error);
                    if (options.containsKey("exit")) {
                        System.exit(1);
                    }
                    report("assigned");
                    sleep(3000);
                }
            }
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
        report("stopped");
    }

    public static void main(String[] args) throws Exception {
        var members = new HashMap<String, Consumers>();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split("[ =]");
            var changes = new HashMap<String, String>();
            for (int i = 1; i < words.length; i += 2) {
                changes.put(words[i], words[i + 1]);
            }
            var member = members.computeIfAbsent(words[0], name -> switch (changes.getOrDefault("api", "consumer")) {
                case "share" -> new ShareWorker();
                case "streams" -> new StreamsInstance();
                default -> new Consumers();
            });
            member.options.putAll(changes);
            if (member.options.put("client.id", words[0]) == null) {
                member.start();
            }
        }
        System.exit(0);
    }
}
