#!/usr/bin/env bash
# Apache Kafka 4.4.0: a new follower of a tiered partition downloads the producer snapshot of the last remote segment, and then
# deletes it unread. Truncating the log has just written an empty snapshot for the same offset, so the download replaces a file
# that truncateFullyAndReloadSnapshots() removes as outdated. The replica therefore does not know the producers whose batches are
# all remote. As the leader it appends a retry of such a batch again, where the former leader recognizes the duplicate.
#
# The script makes the calls of TierStateMachine.buildRemoteLogAuxState on two logs. A real broker logs "Reloading the producer
# state snapshots", "Deleted producer state snapshot" and "Wrote producer snapshot at offset N with 0 producer ids".
#
# Output seen:
#   leader: 1 producers; after a retry the log ends at 1
#   follower: 0 producers; after a retry the log ends at 2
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
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
END
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
cat >Follower.java <<'END'
import java.io.File;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.util.*;
import org.apache.kafka.storage.internals.log.*;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

public class Follower {
    static UnifiedLog open(String name, Scheduler scheduler) throws Exception {
        return UnifiedLog.create(new File(name, "orders-0"), new LogConfig(Map.of("remote.storage.enable", "true")), 0, 0, scheduler,
            new BrokerTopicStats(), Time.SYSTEM, 900000, new ProducerStateManagerConfig(86400000, false), 600000,
            new LogDirFailureChannel(1), true, Optional.empty(), new java.util.concurrent.ConcurrentHashMap<>(), true,
            LogOffsetsListener.NO_OP_OFFSETS_LISTENER);
    }

    static void produce(UnifiedLog log) throws Exception {
        log.appendAsLeader(MemoryRecords.withIdempotentRecords(Compression.NONE, 7, (short) 0, 0,
            new SimpleRecord(System.currentTimeMillis(), "order".getBytes())), 0);
    }

    public static void main(String[] args) throws Exception {
        var scheduler = new KafkaScheduler(1);
        scheduler.startup();
        UnifiedLog leader = open("leader", scheduler), follower = open("follower", scheduler);
        produce(leader);
        leader.roll();

        follower.truncateFullyAndStartAt(1, Optional.of(0L));
        Files.copy(LogFileUtils.producerSnapshotFile(leader.dir(), 1).toPath(), LogFileUtils.producerSnapshotFile(follower.dir(), 1).toPath(),
            StandardCopyOption.REPLACE_EXISTING);
        follower.producerStateManager().truncateFullyAndReloadSnapshots();
        follower.loadProducerState(1);

        for (UnifiedLog log : List.of(leader, follower)) {
            int producers = log.activeProducers().size();
            produce(log);
            System.out.println(log.dir().getParent() + ": " + producers + " producers; after a retry the log ends at " + log.logEndOffset());
        }
        System.exit(0);
    }
}
END
output=$(java -cp 'jars/*' Follower.java)
echo "$output"
[ "$output" = 'leader: 1 producers; after a retry the log ends at 1
follower: 0 producers; after a retry the log ends at 2' ]
