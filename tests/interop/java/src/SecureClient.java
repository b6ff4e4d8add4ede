// The Java client of ../../test_secure_clients.py.
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.*;

public class SecureClient {
    static final String SECURITY = "org.apache.kafka.common.security.";

    static Map<String, Object> config(String ca, String keystore, String name, String address, String method, String secret) throws Exception {
        var config = new HashMap<String, Object>(
            Map.of("bootstrap.servers", address, "security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
        if (method.equals("MTLS")) config.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", keystore));
        if (method.endsWith("TLS")) return config;
        config.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", method));
        if (method.equals("OAUTHBEARER")) {
            String url = "file:" + Files.writeString(Path.of(keystore + ".token"), secret);
            System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
            config.put("sasl.oauthbearer.token.endpoint.url", url);
            config.put("sasl.login.callback.handler.class", SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler");
            config.put("sasl.jaas.config", SECURITY + "oauthbearer.OAuthBearerLoginModule required;");
        } else {
            String module = method.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
            config.put("sasl.jaas.config", SECURITY + module + " required username=\"" + name + "\" password=\"" + secret + "\";");
        }
        return config;
    }

    static void run(String name, Map<String, Object> config) throws Exception {
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        try {
            producer.send(new ProducerRecord<>("forbidden-" + name, "x")).get();
            throw new AssertionError(name + " wrote to a forbidden topic");
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof TopicAuthorizationException)) throw e;
        }
        config.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        for (int number = 0; ; number++) {
            producer.send(new ProducerRecord<>(name, String.valueOf(number))).get();
            consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(name + " " + record.value()));
            Thread.sleep(100);
        }
    }

    public static void main(String[] args) {
        for (String argument : Arrays.copyOfRange(args, 2, args.length)) {
            String[] fields = argument.split(",");
            new Thread(() -> {
                try {
                    run(fields[0], config(args[0], args[1], fields[0], fields[1], fields[2], fields[3]));
                } catch (Throwable e) {
                    e.printStackTrace();
                    System.exit(1);
                }
            }).start();
        }
    }
}
