#!/usr/bin/env bash
# Aiven's tiered-storage-for-apache-kafka 1.0.0 formats the offset in an object's key with the JVM's default locale. Under a
# locale with other digits, such as fa-IR, ar-EG or bn-BD, the key has those digits. A broker with another locale then does
# not find the segment, and its deletion of the segment succeeds but leaves the objects.
#
# Output seen:
#   fa-IR: uploaded 3 objects, 0 with ASCII digits
#   en-US: read fails with RemoteResourceNotFoundException
#   en-US: 3 objects are left after the deletion
#
# Needs Java 17 and Maven. Fails if the output changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'END'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-core</artifactId><version>1.0.0</version></dependency>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-storage-filesystem</artifactId><version>1.0.0</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-storage-api</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
END
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
cat >Keys.java <<'END'
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.*;
import org.apache.kafka.server.log.remote.storage.*;

public class Keys {
    static long count(String part) throws Exception {
        return Files.walk(Path.of("objects")).filter(path -> Files.isRegularFile(path) && path.toString().contains(part)).count();
    }

    public static void main(String[] args) throws Exception {
        var id = new RemoteLogSegmentId(new TopicIdPartition(new Uuid(0, 1), 0, "orders"), new Uuid(0, 2));
        var segment = new RemoteLogSegmentMetadata(id, 120, 130, 0, 1, 0, 100, Map.of(0, 120L));
        var file = Files.write(Path.of("segment"), new byte[100]);
        Files.createDirectory(Path.of("objects"));
        try (var plugin = new io.aiven.kafka.tieredstorage.RemoteStorageManager()) {
            plugin.configure(Map.of("chunk.size", "4194304", "storage.root", "objects",
                "storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"));
            Locale.setDefault(Locale.forLanguageTag("fa-IR"));
            plugin.copyLogSegmentData(segment, new LogSegmentData(file, file, file, Optional.empty(), file, ByteBuffer.allocate(10)));
            Locale.setDefault(Locale.US);
            System.out.println("fa-IR: uploaded " + count("") + " objects, " + count("00120-") + " with ASCII digits");
            try {
                System.out.println("en-US: read " + plugin.fetchLogSegment(segment, 0).readAllBytes().length + " bytes");
            } catch (RemoteStorageException error) {
                System.out.println("en-US: read fails with " + error.getClass().getSimpleName());
            }
            plugin.deleteLogSegmentData(segment);
            System.out.println("en-US: " + count("") + " objects are left after the deletion");
        }
    }
}
END
output=$(LC_ALL=C.UTF-8 java -cp 'jars/*' Keys.java)
echo "$output"
[ "$output" = 'fa-IR: uploaded 3 objects, 0 with ASCII digits
en-US: read fails with RemoteResourceNotFoundException
en-US: 3 objects are left after the deletion' ]
