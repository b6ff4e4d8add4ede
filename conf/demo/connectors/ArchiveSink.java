package shop;

import java.io.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.sink.*;

/** Discards its records. If the system property shop.archive names a file, it appends "CONNECTOR OFFSET" for each record.
 *  The file is not a connector setting, because every local user can reach the demo's worker. */
public class ArchiveSink extends SinkConnector {
    private Map<String, String> settings;

    public String version() { return Database.VERSION; }
    public ConfigDef config() { return Database.settings(); }
    public Class<Archiver> taskClass() { return Archiver.class; }
    public List<Map<String, String>> taskConfigs(int count) { return Database.taskConfigs(settings, count); }
    public void start(Map<String, String> settings) { this.settings = settings; }
    public void stop() {}

    public static class Archiver extends SinkTask {
        private String name;

        public String version() { return Database.VERSION; }
        public void stop() {}

        public void start(Map<String, String> settings) {
            Database.connect(Database.settings(), settings);
            name = settings.get("name");
        }

        public void put(Collection<SinkRecord> records) {
            try (var file = new FileWriter(System.getProperty("shop.archive", "/dev/null"), true)) {
                for (SinkRecord record : records)
                    file.write(name + " " + record.kafkaOffset() + "\n");
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }
}
