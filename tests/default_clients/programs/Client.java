// Kafka's Java client with its default settings. tests/default_clients/clients.py describes the input and the output.
// Usage: Client produce|consume BOOTSTRAP TOPIC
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

void consume(String bootstrap, String topic) {
    var input = Thread.ofPlatform().daemon().start(IO::readln);
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", topic);
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(topic));
        while (input.isAlive()) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                IO.println("received " + record.value() + " " + record.partition() + " " + record.offset());
            }
        }
    }
}

void main(String[] args) {
    if (args[0].equals("produce")) {
        produce(args[1], args[2]);
    } else {
        consume(args[1], args[2]);
    }
}
