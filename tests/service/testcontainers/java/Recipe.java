import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

class Recipe {
    public static void main(String[] args) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.log.org.apache.kafka", "warn");
        // RECIPE
        checkListenerOnNetwork(image);
        checkConfluentModules(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"));
    }

    static void runTests(String servers) throws Exception {
        // Unlike a producer, this request fails if the container was reported as ready before its broker was unfenced.
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
            admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1))).all().get();
        }
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", "shop");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", "cancelled")).get();
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", "paid"));
            producer.commitTransaction();
        }
        checkCommittedRecords(servers, "classic");
        checkCommittedRecords(servers, "consumer");
    }

    static void checkCommittedRecords(String servers, String protocol) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", protocol, "group.protocol", protocol,
                "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        var values = new ArrayList<String>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (values.isEmpty()) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
        if (!values.equals(List.of("paid"))) {
            throw new AssertionError("the group " + protocol + " read " + values);
        }
    }

    static void checkListenerOnNetwork(DockerImageName image) throws Exception {
        try (var network = Network.newNetwork();
             var kafka = new KafkaContainer(image).withNetwork(network).withListener("kafka:19092");
             var client = new GenericContainer<>(image)) {
            kafka.start();
            runTests(kafka.getBootstrapServers());
            client.withNetwork(network).withCommand("sleep", "infinity").start();
            var result = client.execInContainer("barnabas", "-b", "kafka:19092", "topic", "consume", "orders");
            if (result.getExitCode() != 0 || !result.getStdout().contains("paid")) {
                throw new AssertionError("another container could not read the record: " + result);
            }
        }
    }

    // The deprecated class is in many existing tests, and asks for ZooKeeper.
    @SuppressWarnings("deprecation")
    static void checkConfluentModules(DockerImageName image) throws Exception {
        try (var kafka = new ConfluentKafkaContainer(image)) {
            kafka.start();
            runTests(kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(image)) {
            kafka.start();
            runTests(kafka.getBootstrapServers());
        }
    }
}
