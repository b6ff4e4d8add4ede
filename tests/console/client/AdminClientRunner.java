import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Properties;
import javax.security.auth.login.Configuration;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/**
 * Starts an admin client, as Kafka's tools do, for each input line "ADDRESS FILE [-DNAME=VALUE...]", and prints "started" or the
 * exception. The next line stops the client.
 */
public class AdminClientRunner {
    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Properties system = System.getProperties();
        Admin admin = null;
        for (String line; (line = input.readLine()) != null;) {
            if (admin != null) {
                admin.close(Duration.ZERO);
            }
            String[] words = line.split(" ");
            System.setProperties((Properties) system.clone());
            for (int i = 2; i < words.length; i++) {
                String[] pair = words[i].substring(2).split("=", 2);
                System.setProperty(pair[0], pair[1]);
            }
            Configuration.setConfiguration(null);
            try {
                Properties properties = Utils.loadProps(words[1]);
                properties.put("bootstrap.servers", words[0]);
                admin = Admin.create(properties);
                admin.describeCluster();
                System.out.println("started");
            } catch (Exception e) {
                Throwable cause = e;
                while (cause.getCause() != null) {
                    cause = cause.getCause();
                }
                System.out.println(cause.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
