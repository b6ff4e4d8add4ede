// Methods for the inputs about settings, formatting and the container image. Startup.java calls them.
import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Path;
import java.util.*;
import kafka.docker.KafkaDockerWrapper$;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.storage.internals.log.LogConfig;
import scala.jdk.javaapi.CollectionConverters;

public class Configurations {
    /** Writes {"to"}/server.properties from {"mounted"}/server.properties and the {"variables"}, as the image does. */
    public static Object prepareImage(JsonNode argument) {
        Path mounted = Path.of(argument.get("mounted").asText());
        var variables = CollectionConverters.asScala(Startup.toMap(argument.get("variables")));
        KafkaDockerWrapper$.MODULE$.prepareServerConfigs(mounted, mounted, Path.of(argument.get("to").asText()),
            scala.collection.immutable.Map.from(variables));
        return null;
    }

    /** Returns the finalized feature levels of the cluster at a port. */
    public static Object features(JsonNode port) throws Exception {
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", "127.0.0.1:" + port.asInt()))) {
            var levels = new TreeMap<String, Short>();
            admin.describeFeatures().featureMetadata().get().finalizedFeatures()
                .forEach((name, range) -> levels.put(name, range.maxVersionLevel()));
            return levels;
        }
    }

    /** Makes the checks that a starting broker makes of its settings, including those of the topics' defaults. */
    public static Object check(JsonNode settings) {
        check(Startup.toMap(settings));
        return null;
    }

    static void check(Map<String, String> settings) {
        var config = new KafkaConfig(settings, false);
        var defaults = config.extractLogConfigMap();
        LogConfig.validateBrokerLogConfigValues(defaults, config.remoteLogManagerConfig().isRemoteStorageSystemEnabled());
        new LogConfig(defaults);
    }

    static List<String> candidates(ConfigDef.ConfigKey key) {
        var values = new ArrayList<>(key.type == ConfigDef.Type.DOUBLE
            ? List.of("-1.7976931348623157E308", "-1", "0", "0.5", "1", "1.7976931348623157E308")
            : List.of("-9223372036854775808", "-2147483648", "-32768", "-2", "-1", "0", "1", "32767", "2147483647",
                      "9223372036854775807"));
        for (String bound : String.valueOf(key.validator).split("[\\[\\], ]+|\\.\\.\\.")) {
            if (bound.matches("-?[0-9]+(\\.[0-9]+)?")) values.add(bound);
        }
        values.sort(Comparator.comparing(java.math.BigDecimal::new));
        return values;
    }

    /** Returns the lowest and highest value of each numeric setting that Kafka accepts beside the given settings, and -1 and 0. */
    public static Object limits(JsonNode base) {
        var limits = new TreeMap<String, Set<String>>();
        for (var key : KafkaConfig.configDef().configKeys().values()) {
            if (key.internalConfig || !key.type.name().matches("SHORT|INT|LONG|DOUBLE")) continue;
            var accepted = new ArrayList<String>();
            for (String value : candidates(key)) {
                var settings = Startup.toMap(base);
                settings.put(key.name, value);
                try {
                    check(settings);
                    accepted.add(value);
                } catch (RuntimeException refused) {
                    // The comparison concerns only what Kafka accepts.
                }
            }
            if (accepted.isEmpty()) continue;
            var kept = new LinkedHashSet<>(accepted);
            kept.retainAll(List.of(accepted.get(0), "-1", "0", accepted.get(accepted.size() - 1)));
            limits.put(key.name, kept);
        }
        return limits;
    }
}
