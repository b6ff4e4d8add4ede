// Compares `barnabasd --help=settings` with the definitions in Apache Kafka's jars: names, types, defaults, valid
// values, update modes and which settings are internal. Usage: SettingsTable BARNABASD
import java.math.BigDecimal;
import java.util.*;
import java.util.regex.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.DynamicConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

public class SettingsTable {
    static final Pattern ENTRY = Pattern.compile(
        "^(?<name>\\S+) = (?<default>.*?) *\\((?<type>\\w+): (?<valid>.*)\\)\\n"
        + " +\\[(?:implemented|ignored|unsupported), (?<mode>[a-z-]+)(?<internal>, internal)?\\]", Pattern.MULTILINE);
    static final Pattern RANGE = Pattern.compile("(\\S+?)\\.\\.(\\S+).*");
    static final Pattern CHOICES = Pattern.compile("(?:one|a list) of (.*)");
    static final Map<String, String> MODES = DynamicBrokerConfig.dynamicConfigUpdateModes();
    static final Set<String> intended = new TreeSet<>();
    static final Map<String, String> found = new TreeMap<>();

    static {
        // Kafka does not declare these settings: its format tool takes the first, and its authorizer reads the others.
        intend("extra", "cluster.id", "super.users", "allow.everyone.if.no.acl.found");
        // Kafka takes these from Log4j's configuration and from a Java system property.
        intend("extra", "logger.format", "logger.level", "java.security.auth.login.config");
        // Kafka takes its default truststore and the limits for certificates from the JVM.
        intend("extra", "javax.net.ssl.trustStore", "javax.net.ssl.trustStorePassword", "ssl.allow.weak.certificates");
        intend("extra", "ssl.crl.location");
        // Kafka publishes its metrics through JMX.
        intend("extra", "metrics.listener", "metrics.detail");
        intend("extra", "metrics.security.protocol");
        // These defaults differ so that Barnabas can start without a configuration file, listening on loopback.
        intend("default", "node.id", "process.roles", "listeners", "log.dir");
        // These defaults differ because Barnabas syncs each write to disk before acknowledging it.
        intend("default", "log.flush.interval.messages", "flush.messages");
        // A new replica copies only what is not in remote storage.
        intend("default", "follower.fetch.last.tiered.offset.enable");
        // Barnabas limits the memory and the time for receiving requests by default.
        intend("default", "queued.max.request.bytes");
        intend("extra", "socket.request.receive.timeout.ms");
        // Memory limits fetch sessions.
        intend("default", "max.incremental.fetch.session.cache.slots");
        // Kafka is limited only by the size of its heap.
        intend("extra", "client.memory.max.bytes", "client.memory.max.bytes.per.principal", "max.request.entries", "node.memory.max.bytes");
        // Kafka does not choose the assignor's thread by the size of the group.
        intend("extra", "group.consumer.assignor.inline.max.cost");
        // Kafka applies metadata on threads of its own.
        intend("extra", "metadata.slice.max.items");
        // In Kafka, an operator finalizes every upgrade.
        // Kafka's leaders do not compare their logs with the other replicas.
        intend("extra", "leader.recovery.timeout.ms");
        // Kafka's leaders do not tell a silent follower from a slow one.
        intend("extra", "replica.contact.timeout.ms");
        intend("extra", "replica.fetch.max.in.flight");
        // Kafka's controllers wait for a whole session.
        intend("extra", "broker.unresponsive.timeout.ms");
        // Kafka's controllers move no replicas of their own accord.
        intend("extra", "self.healing.disk.mode");
        intend("extra", "self.healing.disk.threshold.percent");
        intend("extra", "self.healing.fill.mode");
        intend("extra", "self.healing.max.bytes.per.second");
        intend("extra", "self.healing.max.failed.brokers");
        intend("extra", "self.healing.max.moves.per.broker");
        intend("extra", "self.healing.rack.mode");
        intend("extra", "self.healing.rebuild.delay.ms");
        intend("extra", "self.healing.rebuild.mode");
        // Kafka cannot undo the deletion of a topic.
        intend("extra", "clock.confirmed.time.ms");
        intend("extra", "clock.trust.delay.ms");
        intend("extra", "deleted.topic.retention.ms");
        // Kafka has no backups.
        intend("extra", "remote.backup.history.ms", "remote.backup.interval.ms", "remote.backup.target.min.ms", "remote.backup.target.ms");
        // Kafka's elections ignore remote storage.
        intend("extra", "remote.backup.election.timeout.ms", "remote.backup.initial.target.ms");
        // Kafka has no cache of recent batches.
        intend("extra", "log.batch.cache.bytes");
        intend("extra", "log.cleaner.replica.timeout.ms");
        // Kafka compacts a coordinator's segment only once it is full or old.
        intend("extra", "log.cleaner.coordinator.min.bytes");
        intend("extra", "log.set.aside.retention.ms");
        // Kafka leaves the caching of remote records to its plug-in.
        intend("extra", "remote.log.reader.cache.bytes");
        // Kafka does not check remote segments.
        intend("extra", "remote.log.scrubber.interval.ms");
        intend("extra", "remote.log.scrubber.read.max.bytes.per.day");
        // Kafka has no write-ahead journal.
        intend("extra", "log.journal.bytes");
        intend("extra", "internal.log.checkpoint.bytes");
        // Kafka never formats a log directory at startup.
        intend("extra", "log.dirs.auto.format.enable", "log.dirs.state.file", "service.await.in.sync.enable");
        // Kafka does not detect hung disks.
        intend("extra", "log.dir.hang.timeout.ms");
        // Kafka does not limit the number of delegation tokens.
        intend("extra", "delegation.token.max.per.principal");
        // Kafka neither binds a SASL user to a certificate nor rotates credentials.
        intend("extra", "credentials.version", "sasl.node.user");
        // Kafka checks these values too, but not in their definitions.
        intend("stricter", "interval.ms", "streams.assignor.name");
        // Kafka has no scrubber.
        intend("extra", "log.scrubber.backoff.ms", "log.scrubber.io.max.bytes.per.second");
        // These settings are not dynamic in Barnabas, which binds its listeners only at startup.
        intend("mode", "listeners", "listener.security.protocol.map");
        // Barnabas cannot load Java classes, so it accepts only the built-in replica selectors.
        intend("stricter", "replica.selector.class");
        // With the value 0, the event loop does the network I/O.
        intend("laxer", "num.network.threads");
        // Kafka's connections always use its network threads.
        intend("extra", "network.threads.min.load.percent");
        // For these settings, Barnabas rejects unusable values that Kafka allows, such as a negative timeout.
        intend("stricter", "broker.heartbeat.interval.ms", "broker.session.timeout.ms",
            "controller.quorum.election.timeout.ms", "controller.quorum.fetch.timeout.ms",
            "controller.quorum.request.timeout.ms", "default.replication.factor", "group.initial.rebalance.delay.ms",
            "group.min.session.timeout.ms", "internal.segment.bytes", "log.cleaner.dedupe.buffer.size",
            "log.cleaner.threads", "log.flush.interval.ms", "log.flush.scheduler.interval.ms", "log.roll.jitter.ms",
            "log.roll.ms", "metadata.log.segment.ms", "offset.metadata.max.bytes",
            "offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec",
            "offsets.topic.segment.bytes", "replica.high.watermark.checkpoint.interval.ms", "replica.lag.time.max.ms",
            "replica.socket.timeout.ms", "sasl.oauthbearer.clock.skew.seconds", "sasl.server.max.receive.size");
    }

    static void intend(String aspect, String... names) {
        for (String name : names) intended.add(name + " " + aspect);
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

    static void compareTable(String help, Map<String, ConfigKey> keys, boolean ofBroker) {
        Map<String, ConfigKey> remaining = new HashMap<>(keys);
        // Rejoin the lines of the help, which wraps even inside a long default value. No default contains a space.
        String unwrapped = help.replaceAll("\n +(?=[^ \\[])", " ");
        for (Matcher entry = ENTRY.matcher(unwrapped); entry.find();) {
            ConfigKey key = remaining.remove(entry.group("name"));
            if (key == null) {
                // Kafka passes these settings to its plug-ins for remote storage and remote log metadata.
                if (entry.group("name").matches("(rsm|rlmm)\\.config\\..*")) continue;
                found.put(entry.group("name") + " extra", "unknown to Kafka");
                continue;
            }
            String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
            String ourDefault = entry.group("default").replace(" ", "");
            compare(key, "default", ordered(key, ourDefault), ordered(key, Objects.toString(value, "")));
            compare(key, "type", entry.group("type"), key.type.name().toLowerCase(Locale.ROOT));
            compare(key, "internal", entry.group("internal") != null, key.internalConfig);
            if (ofBroker) compare(key, "mode", entry.group("mode"), MODES.getOrDefault(key.name, "read-only"));
            compareValidValues(key, entry.group("valid"));
        }
        for (String name : remaining.keySet()) found.put(name + " missing", "unknown to Barnabas");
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
        broker.putAll(DynamicConfig.Broker.configKeys());
        compareTable(help[0], broker, true);
        compareTable(help[1], LogConfig.configKeys(), false);
        compareTable(help[2], GroupConfig.CONFIG_DEF.configKeys(), false);
        compareTable(help[3], ClientMetricsConfigs.configDef().configKeys(), false);
        for (String difference : intended) {
            if (found.remove(difference) == null) found.put(difference, "listed as intended, but not found");
        }
        found.forEach((difference, detail) -> System.out.println(difference + ": " + detail));
        System.out.printf("%d broker and %d topic settings, %d intended and %d unexplained differences%n",
            broker.size(), LogConfig.configKeys().size(), intended.size(), found.size());
        System.exit(found.isEmpty() ? 0 : 1);
    }
}
