import java.util.*;
import javax.security.sasl.Sasl;
import software.amazon.msk.auth.iam.IAMClientCallbackHandler;

/** Prints the AWS_MSK_IAM message for each host name that it reads. */
class Sign {
    public static void main(String[] args) throws Exception {
        Class.forName("software.amazon.msk.auth.iam.IAMLoginModule");
        var handler = new IAMClientCallbackHandler();
        handler.configure(Map.of(), "AWS_MSK_IAM", List.of());
        for (var hosts = new Scanner(System.in); hosts.hasNextLine();) {
            var client = Sasl.createSaslClient(new String[] {"AWS_MSK_IAM"}, null, "kafka", hosts.nextLine(), Map.of(), handler);
            System.out.println(new String(client.evaluateChallenge(new byte[0])));
        }
    }
}
