// Kafka's Java client with its default settings. tests/default_clients/clients.py describes the input and the output.
// Usage: Client produce|consume BOOTSTRAP TOPIC [CONSUMER_SETTING=VALUE...]
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

void produce(String bootstrap, String topic) {
    var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new StringSerializer(), new StringSerializer());
    Stream.generate(IO::readln).takeWhile(Objects::nonNull).forEach(value ->
        producer.send(new ProducerRecord<>(topic, value, value), (_, error) ->
            IO.println(error == null ? "acknowledged " + value : "failed " + value + " " + error)));
}

void consume(String bootstrap, String topic, List<String> settings) {
    var input = Thread.ofPlatform().daemon().start(IO::readln);
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "group.id", topic));
    settings.stream().map(setting -> setting.split("=", 2)).forEach(pair -> config.put(pair[0], pair[1]));
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(topic));
        while (input.isAlive()) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                IO.println("received " + record.value() + " " + record.partition() + " " + record.offset());
            }
            if ("false".equals(config.get("enable.auto.commit"))) {
                consumer.commitSync();
            }
        }
    }
}

void main(String[] args) {
    if (args[0].equals("produce")) {
        produce(args[1], args[2]);
    } else {
        consume(args[1], args[2], List.of(args).subList(3, args.length));
    }
}
