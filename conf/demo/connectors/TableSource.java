package shop;

import java.util.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.*;

/** Each task writes the records {"row": 1}, {"row": 2} and so on. Its offset is the last row written. */
public class TableSource extends SourceConnector {
    static final ConfigDef SETTINGS = Database.settings()
        .define("topic", Type.STRING, Importance.HIGH, "The topic to write to.")
        .define("rows", Type.LONG, 10, Importance.MEDIUM, "The last row.")
        .define("interval.ms", Type.INT, 0, Importance.MEDIUM, "The time between two rows.")
        .define("partition.keys", Type.LIST, "database,table", Importance.LOW, "The keys of the source partition, in order.");
    private Map<String, String> settings;

    public String version() { return Database.VERSION; }
    public ConfigDef config() { return SETTINGS; }
    public Class<Reader> taskClass() { return Reader.class; }
    public List<Map<String, String>> taskConfigs(int count) { return Database.taskConfigs(settings, count); }
    public void start(Map<String, String> settings) { this.settings = settings; }
    public void stop() {}

    public static class Reader extends SourceTask {
        private final Map<String, String> partition = new LinkedHashMap<>();
        private AbstractConfig config;
        private long row;

        public String version() { return Database.VERSION; }
        public void stop() {}

        public void start(Map<String, String> settings) {
            config = Database.connect(SETTINGS, settings);
            for (String key : config.getList("partition.keys"))
                partition.put(key, key + "-" + settings.get("task.number"));
            var offset = context.offsetStorageReader().offset(partition);
            row = offset == null ? 0 : (Long) offset.get("row");
        }

        public List<SourceRecord> poll() throws InterruptedException {
            boolean finished = row >= config.getLong("rows");
            Thread.sleep(finished ? 200 : config.getInt("interval.ms"));
            if (finished)
                return null;
            row++;
            return List.of(new SourceRecord(partition, Map.of("row", row), config.getString("topic"), Schema.STRING_SCHEMA, "{\"row\": " + row + "}"));
        }
    }
}
