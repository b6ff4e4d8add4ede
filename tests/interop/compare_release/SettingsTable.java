// Compares `barnabasd --help=settings` with the definitions in Apache Kafka's jars: names, types, defaults, valid
// values, update modes and which settings are internal. Usage: SettingsTable BARNABASD
// Prints the kind, name, aspect and details of each difference, separated by tabs.
import java.math.BigDecimal;
import java.util.*;
import java.util.regex.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

public class SettingsTable {
    static final Pattern ENTRY = Pattern.compile(
        "^(?<name>\\S+) = (?<default>.*?) *\\((?<type>\\w+): (?<valid>.*)\\)\\n"
        + " +\\[(?:implemented|ignored|unsupported), (?<mode>[a-z-]+)(?<internal>, internal)?\\]", Pattern.MULTILINE);
    static final Pattern RANGE = Pattern.compile("(\\S+?)\\.\\.(\\S+).*");
    static final Pattern CHOICES = Pattern.compile("(?:one|a list) of (.*)");
    // Maps "NAME ASPECT" to the details, for the current table.
    static final Map<String, String> found = new TreeMap<>();

    // Returns the first of these static members that exists, since releases move them: "CLASS#method" or "CLASS#FIELD".
    @SuppressWarnings("unchecked")
    static <T> T firstOf(String... members) throws Exception {
        for (String member : members) {
            String[] parts = member.split("#");
            try {
                Class<?> owner = Class.forName(parts[0]);
                if (Character.isUpperCase(parts[1].charAt(0))) return (T) owner.getField(parts[1]).get(null);
                return (T) owner.getMethod(parts[1]).invoke(parts[0].endsWith("$") ? owner.getField("MODULE$").get(null) : null);
            } catch (ClassNotFoundException | NoSuchFieldException | NoSuchMethodException absent) {
                continue;
            }
        }
        throw new Exception("this release has none of " + List.of(members) + "; add the new name to SettingsTable.java");
    }

    static void compare(ConfigKey key, String aspect, Object ours, Object kafkas) {
        if (!ours.equals(kafkas)) found.put(key.name + " " + aspect, "Barnabas " + ours + ", Kafka " + kafkas);
    }

    static void probe(ConfigKey key, Object value, boolean weAccept) {
        try {
            Object parsed = ConfigDef.parseType(key.name, value.toString(), key.type);
            if (key.validator != null) key.validator.ensureValid(key.name, parsed);
            if (!weAccept) found.put(key.name + " stricter", "only Kafka accepts " + value);
        } catch (ConfigException e) {
            if (weAccept) found.put(key.name + " laxer", "only Barnabas accepts " + value);
        }
    }

    static void compareValidValues(ConfigKey key, String valid) {
        Matcher range = RANGE.matcher(valid), choices = CHOICES.matcher(valid);
        if (range.matches()) {
            BigDecimal min = new BigDecimal(range.group(1)), max = new BigDecimal(range.group(2));
            BigDecimal step = new BigDecimal(key.type == ConfigDef.Type.DOUBLE ? "0.001" : "1");
            probe(key, min, true);
            probe(key, max, true);
            probe(key, min.subtract(step), false);
            probe(key, max.add(step), false);
        } else if (choices.matches()) {
            List<String> ours = List.of(choices.group(1).split(", "));
            for (String value : ours) probe(key, value, true);
            // Take candidate values from the toString() of Kafka's validator, which lists the valid choices.
            for (String value : ("0 " + key.validator).split("[^\\w-]+")) {
                if (ours.stream().noneMatch(value::equalsIgnoreCase)) probe(key, value, false);
            }
        } else if (key.type == ConfigDef.Type.DOUBLE) {
            probe(key, -Double.MAX_VALUE, true);
            probe(key, Double.MAX_VALUE, true);
        }
    }

    static void compareTable(String kind, String help, Map<String, ConfigKey> keys, Map<String, String> modes) {
        found.clear();
        Map<String, ConfigKey> remaining = new HashMap<>(keys);
        // Rejoin the lines of the help, which wraps even inside a long default value. No default contains a space.
        String unwrapped = help.replaceAll("\n +(?=[^ \\[])", " ");
        for (Matcher entry = ENTRY.matcher(unwrapped); entry.find();) {
            ConfigKey key = remaining.remove(entry.group("name"));
            if (key == null) {
                // Kafka passes these settings to its plug-ins for remote storage and remote log metadata.
                if (entry.group("name").matches("(rsm|rlmm)\\.config\\..*")) continue;
                found.put(entry.group("name") + " extra", "only in Barnabas");
                continue;
            }
            String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
            String ourDefault = entry.group("default").replace(" ", "");
            compare(key, "default", ordered(key, ourDefault), ordered(key, Objects.toString(value, "")));
            compare(key, "type", entry.group("type"), key.type.name().toLowerCase(Locale.ROOT));
            compare(key, "internal", entry.group("internal") != null, key.internalConfig);
            if (modes != null) compare(key, "mode", entry.group("mode"), modes.getOrDefault(key.name, "read-only"));
            compareValidValues(key, entry.group("valid"));
        }
        for (ConfigKey key : remaining.values()) {
            found.put(key.name + " missing", "only in Kafka (" + key.type + (key.hasDefault() ? ", default " + key.defaultValue : "") + ")");
        }
        found.forEach((subject, details) -> System.out.println(kind + "-setting\t" + subject.replace(' ', '\t') + "\t" + details));
    }

    // Converts listener.security.protocol.map to a set for comparison, because Kafka lists it in hash order.
    static Object ordered(ConfigKey key, String value) {
        return key.name.equals("listener.security.protocol.map") ? Set.of(value.split(",")) : value;
    }

    public static void main(String[] args) throws Exception {
        Process process = new ProcessBuilder(args[0], "--help=settings").redirectErrorStream(true).start();
        String[] help = new String(process.getInputStream().readAllBytes()).split("\n(TOPIC|GROUP|SUBSCRIPTION) SETTINGS\n");
        if (process.waitFor() != 0 || help.length != 4) throw new AssertionError("unexpected output: " + help[0]);
        Map<String, ConfigKey> broker = new HashMap<>(KafkaConfig.configDef().configKeys());
        String server = "org.apache.kafka.server.config.", group = "org.apache.kafka.coordinator.group.GroupConfig";
        broker.putAll(firstOf(server + "DynamicConfig$Broker#configKeys", "kafka.server.DynamicConfig$Broker$#configKeys"));
        compareTable("broker", help[0], broker, firstOf(server + "DynamicBrokerConfig#dynamicConfigUpdateModes",
            "kafka.server.DynamicBrokerConfig$#dynamicConfigUpdateModes"));
        compareTable("topic", help[1], LogConfig.configKeys(), null);
        ConfigDef groups = firstOf(group + "#CONFIG_DEF", group + "#configDef");
        compareTable("group", help[2], groups.configKeys(), null);
        compareTable("client-metrics", help[3], ClientMetricsConfigs.configDef().configKeys(), null);
    }
}
