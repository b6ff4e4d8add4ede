package com.yammer.metrics.core;

import java.net.Socket;
import java.util.List;
import java.util.concurrent.*;
import java.util.regex.*;
import org.apache.kafka.common.test.NodeProcess;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** A meter of Kafka's broker whose count comes from the brokers' /metrics. Only this package may create and register meters. */
public final class ScrapedMeter extends Meter {
    private final List<NodeProcess> brokers;
    private final Pattern sample;

    private ScrapedMeter(ScheduledExecutorService ticker, List<NodeProcess> brokers, String sample) {
        super(ticker, "records", TimeUnit.SECONDS, Clock.defaultClock());
        this.brokers = brokers;
        this.sample = Pattern.compile("^" + Pattern.quote(sample) + " (\\d+)$", Pattern.MULTILINE);
    }

    public static void register(String kafkaName, String sample, List<NodeProcess> brokers) {
        MetricsRegistry registry = KafkaYammerMetrics.defaultRegistry();
        MetricName name = new MetricName("kafka.server", "adapter", kafkaName, null, "kafka.server:" + kafkaName);
        ScheduledExecutorService ticker = Executors.newSingleThreadScheduledExecutor();
        registry.removeMetric(name);
        registry.getOrAdd(name, new ScrapedMeter(ticker, brokers, sample));
        ticker.shutdownNow(); // The tests read no rates, and they fail if a thread remains.
    }

    @Override
    public long count() {
        return brokers.stream().mapToLong(broker -> NodeProcess.unchecked(() -> {
            try (Socket socket = new Socket("127.0.0.1", broker.metricsPort())) {
                socket.getOutputStream().write("GET /metrics HTTP/1.0\r\n\r\n".getBytes());
                Matcher match = sample.matcher(new String(socket.getInputStream().readAllBytes()));
                if (!match.find()) throw new AssertionError("broker " + broker.id + " has no metric " + sample);
                return Long.parseLong(match.group(1));
            }
        })).sum();
    }

    @Override
    public void stop() {}
}
