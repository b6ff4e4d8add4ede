#!/bin/bash
# The host name of an Amazon MSK broker contains the cluster's name and then its region. aws-msk-iam-auth 2.3.6 signs for any region whose
# id occurs anywhere in that name, so a cluster named after another region can get the wrong one. AWS_REGION does not correct it.
# Two hosts in different regions get the same region; which of the two depends on the SDK's list. Amazon MSK was not run. Output seen:
#   b-1.copy-of-us-east-1.abc123.c2.kafka.eu-west-1.amazonaws.com: us-east-1
#   b-1.copy-of-eu-west-1.abc123.c2.kafka.us-east-1.amazonaws.com: us-east-1
# Needs JDK 17 and Maven. Fails if the two regions differ.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'EOF'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>probe</groupId><artifactId>probe</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>software.amazon.msk</groupId><artifactId>aws-msk-iam-auth</artifactId><version>2.3.6</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.4.0</version></dependency>
  </dependencies>
</project>
EOF
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
cat >Probe.java <<'EOF'
import java.util.*;
import javax.security.sasl.Sasl;

class Probe {
    public static void main(String[] hosts) throws Exception {
        Class.forName("software.amazon.msk.auth.iam.IAMLoginModule");
        var handler = new software.amazon.msk.auth.iam.IAMClientCallbackHandler();
        handler.configure(Map.of(), "AWS_MSK_IAM", List.of());
        for (String host : hosts) {
            var client = Sasl.createSaslClient(new String[] {"AWS_MSK_IAM"}, null, "kafka", host, Map.of(), handler);
            System.out.println(host + ": " + new String(client.evaluateChallenge(new byte[0])).replaceAll(".*/([^/]+)/kafka-cluster/.*", "$1"));
        }
    }
}
EOF
AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret AWS_REGION=sa-east-1 java -cp 'jars/*' Probe.java \
    b-1.copy-of-{us-east-1.abc123.c2.kafka.eu-west-1,eu-west-1.abc123.c2.kafka.us-east-1}.amazonaws.com | tee output
[[ $(cut -d' ' -f2 output | uniq) =~ ^(us-east-1|eu-west-1)$ ]]
