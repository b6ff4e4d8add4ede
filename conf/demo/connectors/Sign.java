package shop;

import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.components.Versioned;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.transforms.Transformation;

/** An example of a transformation with a secret setting. It leaves records unchanged. */
public class Sign<R extends ConnectRecord<R>> implements Transformation<R>, Versioned {
    public String version() { return Database.VERSION; }
    public ConfigDef config() { return new ConfigDef().define("salt", Type.PASSWORD, null, Importance.HIGH, "A secret."); }
    public void configure(Map<String, ?> settings) {}
    public R apply(R record) { return record; }
    public void close() {}
}
