import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.server.log.remote.storage.*;

/**
 * Has Aiven's plug-in write one segment in each of its variants, as the fixtures in tests/unit/tier_format/plugin_objects.
 * The variant's name is the topic. Run it in that folder after deleting the objects, with the jars of ../java/pom.xml and then
 * those of pom.xml on the class path. The arguments are the public and the private key in PEM format.
 */
public class WriteObjects {
    static final int START = 100, BATCHES = 12;

    static Path temporaryFile(byte[] content) throws Exception {
        Path path = Files.write(Files.createTempFile("segment", ""), content);
        path.toFile().deleteOnExit();
        return path;
    }

    static void write(String topic, byte[] log, boolean allIndexes, Map<String, String> more) throws Exception {
        var config = new HashMap<>(Map.of("storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
            "storage.root", Path.of("").toAbsolutePath().toString(), "chunk.size", "512"));
        config.putAll(more);
        var id = new RemoteLogSegmentId(new TopicIdPartition(new Uuid(0, 1000), 7, topic), new Uuid(0, 2000));
        var metadata = new RemoteLogSegmentMetadata(id, START, START + BATCHES - 1, 5000, 1, 6000, log.length, Map.of(2, 100L, 3, 106L));
        var data = new LogSegmentData(temporaryFile(log), temporaryFile((allIndexes ? "offsets" : "").getBytes()), temporaryFile("times".getBytes()),
            allIndexes ? Optional.of(temporaryFile("aborted".getBytes())) : Optional.empty(), temporaryFile("producers".getBytes()),
            ByteBuffer.wrap("0\n3\n1 0\n2 50\n3 106\n".getBytes()));
        try (var plugin = new io.aiven.kafka.tieredstorage.RemoteStorageManager()) {
            plugin.configure(config);
            var custom = plugin.copyLogSegmentData(metadata, data);
            if (custom.isPresent()) {
                Files.write(Path.of("custom_metadata"), custom.get().value());
            }
        }
    }

    public static void main(String[] args) throws Exception {
        var segment = new java.io.ByteArrayOutputStream();
        for (int i = 0; i < BATCHES; i++) {
            ByteBuffer batch = MemoryRecords.withRecords(START + i, Compression.NONE, i < 6 ? 2 : 3,
                new SimpleRecord(5000, ("record " + i + " ").repeat(i + 1).getBytes())).buffer();
            segment.write(batch.array(), batch.arrayOffset(), batch.limit());
        }
        byte[] log = segment.toByteArray();
        var encrypted = Map.of("encryption.enabled", "true", "encryption.key.pair.id", "test", "encryption.key.pairs", "test",
            "encryption.key.pairs.test.public.key.file", args[0], "encryption.key.pairs.test.private.key.file", args[1]);
        var both = new HashMap<>(encrypted);
        both.put("compression.enabled", "true");
        write("plain", log, true, Map.of());
        write("compressed", log, true, Map.of("compression.enabled", "true"));
        write("one-chunk", log, true, Map.of("compression.enabled", "true", "chunk.size", "134217728"));
        write("encrypted", log, true, encrypted);
        write("both", log, false, both);
        write("custom", log, false, Map.of("key.prefix", "old-", "custom.metadata.fields.include", "REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY"));
    }
}
