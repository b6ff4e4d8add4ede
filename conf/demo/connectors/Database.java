package shop;

import java.io.IOException;
import java.net.UnknownHostException;
import java.util.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.errors.ConnectException;

/** The imaginary database of the connectors that the demo and the tests use. It opens no connection. */
final class Database {
    static final String VERSION = "1.0.0";

    static ConfigDef settings() {
        return new ConfigDef()
            .define("connection.host", Type.STRING, "localhost", Importance.HIGH, "A host that ends in .invalid makes the tasks fail.")
            .define("connection.password", Type.PASSWORD, null, Importance.HIGH, "The database user's password.")
            .define("unlock.phrase", Type.PASSWORD, null, Importance.LOW, "A secret that only its type marks as one.");
    }

    static AbstractConfig connect(ConfigDef definition, Map<String, String> settings) {
        var config = new AbstractConfig(definition, settings, false);
        String host = config.getString("connection.host");
        if (host.endsWith(".invalid")) {
            // Some drivers quote a secret in their errors, and the console must mask it there too.
            String phrase = settings.containsKey("unlock.phrase") ? " with " + settings.get("unlock.phrase") : "";
            var cause = new IOException("The connection attempt" + phrase + " failed", new UnknownHostException(host));
            throw new ConnectException("Cannot start the task", cause);
        }
        return config;
    }

    static List<Map<String, String>> taskConfigs(Map<String, String> settings, int count) {
        var configs = new ArrayList<Map<String, String>>();
        for (int task = 0; task < count; task++) {
            configs.add(new HashMap<>(settings));
            configs.get(task).put("task.number", String.valueOf(task));
        }
        return configs;
    }
}
