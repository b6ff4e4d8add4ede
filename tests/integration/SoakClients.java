// The Java clients of test_soak.py. Each workload runs in its own thread, and prints the client history that soak_features.py checks.
// Usage: SoakClients APP_PROPERTIES STOP_FILE. The producers end once STOP_FILE exists; the consumers run until they are killed.
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

public class SoakClients {
    static final int PARTITIONS = 3;
    // Clients are replaced this often, so that the brokers must forget members, sessions, tokens and client instances.
    static final long SESSION_MS = 60_000;
    static final Duration POLL = Duration.ofMillis(200);
    static final Properties COMMON = new Properties();
    static Path stopFile;
    static long transaction;

    interface Session {
        void run(long endMs) throws Exception;
    }

    static void print(Object... words) {
        System.out.println(String.join(" ", Arrays.stream(words).map(String::valueOf).toList()));
    }

    static Properties config(String clientId, String... settings) {
        var config = (Properties) COMMON.clone();
        config.put("client.id", clientId);
        for (var setting : settings) {
            config.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
        }
        return config;
    }

    static Producer<String, String> producer(String clientId, String... settings) {
        return new KafkaProducer<>(config(clientId, settings), new StringSerializer(), new StringSerializer());
    }

    // Returns a producer that retries until it succeeds, so that no write has an unknown outcome.
    static Producer<String, String> patientProducer(String clientId) {
        return producer(clientId, "delivery.timeout.ms=" + Integer.MAX_VALUE, "max.block.ms=" + Integer.MAX_VALUE);
    }

    static boolean isStopping() {
        return Files.exists(stopFile);
    }

    // Writes the transaction's number to each partition, and aborts every third transaction. It logs in with a new delegation token.
    static void writeTransactions(long endMs) throws Exception {
        String login;
        try (var admin = Admin.create(config("tokens"))) {
            var token = admin.createDelegationToken().delegationToken().get();
            login = "org.apache.kafka.common.security.scram.ScramLoginModule required tokenauth=true username=\"%s\" password=\"%s\";"
                    .formatted(token.tokenInfo().tokenId(), token.hmacAsBase64String());
        }
        Thread.sleep(1000); // The other brokers learn of the token a moment later.
        var producer = producer("ledger", "transactional.id=ledger", "sasl.jaas.config=" + login);
        try {
            producer.initTransactions();
            while (System.currentTimeMillis() < endMs && !isStopping()) {
                long number = transaction++;
                producer.beginTransaction();
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    producer.send(new ProducerRecord<>("ledger", partition, "" + partition, "" + number));
                }
                producer.flush();
                if (number % 3 == 0) {
                    producer.abortTransaction();
                } else {
                    print("committing", number);
                    producer.commitTransaction();
                    print("committed", number);
                }
                Thread.sleep(200);
            }
        } finally {
            producer.close(Duration.ofSeconds(5));
        }
    }

    // Each group of keys is written half as often as the one before, so some keys have their last value in old segments.
    static void writeCompacted(long endMs) throws Exception {
        var random = new Random(1);
        try (var producer = patientProducer("compacted")) {
            for (long number = 1; !isStopping(); number++) {
                var key = Long.numberOfTrailingZeros(number) + "." + random.nextInt(8);
                var value = random.nextInt(5) == 0 ? null : "" + number;
                producer.send(new ProducerRecord<>("compacted", key, value)).get();
                print("compacted", key, value == null ? "NULL" : value);
                Thread.sleep(100);
            }
        }
    }

    // The key of each record is the offset that it must get. Only the client's quota limits the rate.
    static void writeTiered(long endMs) throws Exception {
        var value = "x".repeat(10_000);
        try (var producer = patientProducer("tiered")) {
            for (long offset = 0; !isStopping(); offset++) {
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    producer.send(new ProducerRecord<>("tiered", partition, "" + offset, value)).get();
                }
                print("tiered", offset);
            }
        }
    }

    static void readTransactions(long endMs) {
        var config = config("auditor", "group.id=auditor", "group.protocol=consumer", "isolation.level=read_committed",
                "auto.offset.reset=earliest", "enable.auto.commit=true");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("ledger", "counts"));
            while (System.currentTimeMillis() < endMs) {
                for (var record : consumer.poll(POLL)) {
                    print("read", record.topic(), record.partition(), record.offset(), record.key(), record.value());
                }
            }
        }
    }

    // Releases every tenth record once, and accepts the others.
    static void readShared(long endMs) throws Exception {
        var config = config("worker", "group.id=workers", "share.acknowledgement.mode=explicit");
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("h"));
            while (System.currentTimeMillis() < endMs) {
                var accepted = new ArrayList<ConsumerRecord<String, String>>();
                var records = consumer.poll(POLL);
                for (var record : records) {
                    boolean releases = record.offset() % 10 == 0 && record.deliveryCount().orElseThrow() == 1;
                    print(releases ? "released" : "processed", record.partition(), record.offset(), record.value());
                    consumer.acknowledge(record, releases ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    if (!releases) {
                        accepted.add(record);
                    }
                }
                if (!records.isEmpty()) {
                    consumer.commitSync().forEach((partition, error) -> accepted.stream()
                            .filter(record -> error.isEmpty() && record.partition() == partition.partition())
                            .forEach(record -> print("accepted", record.partition(), record.offset())));
                    Thread.sleep(100);
                }
            }
        }
    }

    // For the Nth committed record of a key in "ledger", writes "VALUE:N" to "counts".
    static void startStreams() {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("ledger").groupByKey()
                .aggregate(() -> ":0", (key, value, last) -> value + ":" + (Long.parseLong(last.split(":")[1]) + 1),
                        Materialized.<String, String>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled()
                                .withLoggingEnabled(Map.of("segment.ms", "60000")))
                .toStream().to("counts");
        var serde = Serdes.StringSerde.class.getName();
        var streams = new KafkaStreams(builder.build(), config("counter", "application.id=counter", "group.protocol=streams",
                "processing.guarantee=exactly_once_v2", "commit.interval.ms=500", "transaction.timeout.ms=60000", "replication.factor=3",
                "state.dir=" + stopFile.resolveSibling("streams"), "default.key.serde=" + serde, "default.value.serde=" + serde));
        streams.setUncaughtExceptionHandler(error -> {
            report("streams", error);
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
    }

    static void report(String name, Throwable error) {
        error.printStackTrace();
        while (error.getCause() != null) {
            error = error.getCause();
        }
        print("error", name, error.getClass().getSimpleName());
    }

    enum Repeat { NEVER, UNTIL_STOPPED, FOREVER }

    // A fault may end a session with an error. test_soak.py fails if the workload then makes no progress.
    static void start(String name, Repeat repeat, Session session) {
        new Thread(() -> {
            do {
                try {
                    session.run(System.currentTimeMillis() + SESSION_MS);
                } catch (Exception error) {
                    report(name, error);
                    LockSupport.parkNanos(1_000_000_000);
                }
            } while (repeat == Repeat.FOREVER || repeat == Repeat.UNTIL_STOPPED && !isStopping());
            print("stopped", name);
        }, name).start();
    }

    public static void main(String[] args) throws Exception {
        COMMON.load(Files.newBufferedReader(Path.of(args[0])));
        stopFile = Path.of(args[1]);
        start("ledger", Repeat.UNTIL_STOPPED, SoakClients::writeTransactions);
        start("compacted", Repeat.NEVER, SoakClients::writeCompacted);
        start("tiered", Repeat.NEVER, SoakClients::writeTiered);
        start("auditor", Repeat.FOREVER, SoakClients::readTransactions);
        start("worker", Repeat.FOREVER, SoakClients::readShared);
        startStreams();
    }
}
