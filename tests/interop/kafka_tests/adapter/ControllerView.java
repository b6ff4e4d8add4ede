package org.apache.kafka.common.test;

import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kafka.server.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.controller.*;
import org.apache.kafka.image.TopicImage;

/** Stands in for Kafka's ControllerServer and its QuorumController. */
public final class ControllerView extends NodeView {
    ControllerView(NodeProcess node) { super(node, false); }

    public void startup() {
        node.launch(false);
        node.awaitReady(false);
    }

    public void shutdown() { node.terminate(); }
    public KafkaConfig controllerConfig() { return config(); }
    public Object controller() { return this; }
    public int nodeId() { return node.id; }
    public boolean isActive() { return node.isRunning() && quorumLeader().isLeader(node.id); }
    public Object registrationsPublisher() { return image().cluster(); }

    public CompletableFuture<Map<String, Uuid>> findAllTopicIds(ControllerRequestContext context) {
        return CompletableFuture.completedFuture(
            image().topics().topicsById().values().stream().collect(Collectors.toMap(TopicImage::name, TopicImage::id)));
    }
}
