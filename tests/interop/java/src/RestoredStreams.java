// A Kafka Streams application for test_streams_restore.py. It repartitions numbers by their last digit, and keeps the set of each
// digit's numbers. For every input it emits "NUMBER/SET", where bit NUMBER / 10 of the hexadecimal SET stands for a number.
// Usage: RestoredStreams BOOTSTRAP STATE_DIR PROCESSING_GUARANTEE
import java.math.BigInteger;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;

public class RestoredStreams {
    static String add(String digit, String number, String state) {
        return number + "/" + new BigInteger(state.split("/")[1], 16).setBit(Integer.parseInt(number) / 10).toString(16);
    }

    public static void main(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("state.dir", args[1]);
        config.put("processing.guarantee", args[2]);
        config.put("application.id", "app");
        config.put("replication.factor", 3);
        config.put("statestore.cache.max.bytes", 0);
        config.put("commit.interval.ms", 200);
        config.put("repartition.purge.interval.ms", 200);
        config.put("transaction.timeout.ms", 60000);
        config.put("topic.remote.backup.target.ms", "3000");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
                .groupBy((key, value) -> value.substring(value.length() - 1))
                .aggregate(() -> "/0", RestoredStreams::add, Materialized.as(Stores.inMemoryKeyValueStore("sets")))
                .toStream().to("output");
        new KafkaStreams(builder.build(), config).start();
    }
}
