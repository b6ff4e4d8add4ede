package org.apache.kafka.common.test;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.requests.*;

/** One barnabasd process. The system property "barnabasd" names the program, and "barnabas.logs" the directory for its output. */
public final class NodeProcess {
    private static final long TIMEOUT_MS = 120_000;

    public final int id;
    final Properties settings = new Properties();
    /** The port of each listener. A bound socket that does not listen reserves it, also while the node is stopped. */
    private final Map<String, Socket> ports = new HashMap<>();
    private final TestKitNodes cluster;
    private final Path log;
    private volatile Process process;
    private long logStart;
    private volatile boolean brokerRunning;

    NodeProcess(int id, TestKitNodes cluster) {
        this.id = id;
        this.cluster = cluster;
        log = Path.of(System.getProperty("barnabas.logs"), "node-" + id + ".log");
    }

    boolean isBroker() { return cluster.brokerNodes().containsKey(id); }
    boolean isController() { return cluster.controllerNodes().containsKey(id); }
    public boolean isRunning() { return process != null; }
    public boolean isBrokerRunning() { return brokerRunning; }
    public int brokerPort() { return port(cluster.brokerListenerName().value()); }
    public int metricsPort() { return port("metrics"); }
    int controllerPort() { return port(cluster.controllerListenerName().value()); }

    int port(String listener) {
        return ports.computeIfAbsent(listener.toUpperCase(Locale.ROOT), name -> unchecked(() -> {
            Socket socket = new Socket();
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress("127.0.0.1", 0));
            return socket;
        })).getLocalPort();
    }

    /** The settings of the node with or without its broker role. As in Kafka's test kit, the listeners have port 0. */
    Properties settings(boolean asBroker) {
        List<String> roles = new ArrayList<>(), listeners = new ArrayList<>();
        if (asBroker) {
            roles.add("broker");
            listeners.add(cluster.brokerListenerName().value() + "://localhost:0");
        }
        if (isController()) {
            roles.add("controller");
            listeners.add(cluster.controllerListenerName().value() + "://localhost:0");
        }
        Properties all = new Properties();
        all.putAll(settings);
        all.put("process.roles", String.join(",", roles));
        all.putIfAbsent("listeners", String.join(",", listeners));
        return all;
    }

    synchronized void launch(boolean asBroker) {
        process = unchecked(() -> {
            Path file = Path.of(cluster.baseDirectory(), "node-" + id + ".properties");
            Properties all = settings(asBroker);
            all.put("listeners", Pattern.compile("(\\w+)(://[^:]*:)0").matcher(all.getProperty("listeners"))
                .replaceAll(match -> match.group(1) + match.group(2) + port(match.group(1))));
            try (OutputStream out = Files.newOutputStream(file)) {
                all.store(out, null);
            }
            logStart = log.toFile().length();
            return new ProcessBuilder(System.getProperty("barnabasd"), "--config", file.toString())
                .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile())).start();
        });
    }

    private String output() {
        return unchecked(() -> {
            try (InputStream in = Files.newInputStream(log)) {
                in.skipNBytes(logStart);
                return new String(in.readAllBytes());
            }
        });
    }

    private IllegalStateException failure(String what) {
        List<String> lines = output().lines().toList();
        // The summary of a sanitizer's report is not its last line.
        String cause = lines.stream().filter(line -> line.startsWith("SUMMARY: ")).findFirst().orElse(lines.isEmpty() ? "" : lines.get(lines.size() - 1));
        return new IllegalStateException("node " + id + " " + what + ": " + cause);
    }

    synchronized void awaitReady(boolean asBroker) {
        for (long deadline = System.currentTimeMillis() + TIMEOUT_MS; !output().contains("\naddress ");) {
            if (unchecked(() -> process.waitFor(10, TimeUnit.MILLISECONDS))) throw failure("did not start");
            if (System.currentTimeMillis() > deadline) throw failure("did not become ready");
        }
        brokerRunning = asBroker;
    }

    /** Stops the process. Reports a crash to run.py too, since some tests swallow exceptions. */
    synchronized void terminate() {
        if (process == null) return;
        Process stopping = process;
        boolean wasAlive = stopping.isAlive();
        process = null;
        brokerRunning = false;
        stopping.destroy();
        boolean interrupted = Thread.interrupted();
        boolean exited = unchecked(() -> stopping.waitFor(TIMEOUT_MS, TimeUnit.MILLISECONDS));
        if (interrupted) Thread.currentThread().interrupt();
        if (!exited) stopping.destroyForcibly();
        if (wasAlive && exited && stopping.exitValue() == 0) return;
        IllegalStateException failure = failure(exited ? "exited with status " + stopping.exitValue() : "did not stop");
        unchecked(() -> Files.writeString(log.resolveSibling("crashed"), failure.getMessage()));
        throw failure;
    }

    public synchronized void startBroker() {
        if (brokerRunning) return;
        terminate();
        launch(true);
        awaitReady(true);
    }

    /** Kafka's test kit stops only the broker of a combined node, so such a node returns as a controller. */
    public synchronized void stopBroker() {
        if (!brokerRunning) return;
        terminate();
        if (!isController()) return;
        launch(false);
        awaitReady(false);
    }

    void close() {
        try {
            terminate();
        } finally {
            for (Socket socket : ports.values()) unchecked(() -> { socket.close(); return null; });
        }
    }

    /** Sends a request to this node's broker, as the super user. An Admin client cannot direct most requests to one node. */
    public <T extends AbstractResponse> T call(AbstractRequest request) {
        return unchecked(() -> {
            try (Socket socket = new Socket("127.0.0.1", brokerPort())) {
                if (cluster.brokerListenerProtocol().name.startsWith("SASL")) {
                    String login = "\0" + JaasUtils.KAFKA_PLAIN_ADMIN + "\0" + JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD;
                    exchange(socket, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
                    exchange(socket, new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(login.getBytes()), (short) 2));
                }
                return exchange(socket, request);
            }
        });
    }

    /** The offset of the last metadata record that the node has applied. */
    public long metadataOffset() {
        return unchecked(() -> {
            try (Socket socket = new Socket("127.0.0.1", isController() ? controllerPort() : brokerPort())) {
                ApiVersionsResponse response = exchange(socket, new ApiVersionsRequest.Builder().build());
                return response.data().finalizedFeaturesEpoch();
            }
        });
    }

    @SuppressWarnings("unchecked")
    private static <T extends AbstractResponse> T exchange(Socket socket, AbstractRequest request) throws IOException {
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "adapter", 0);
        ByteBuffer body = request.serializeWithHeader(header);
        socket.setSoTimeout((int) TIMEOUT_MS);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())), header);
    }

    public static <T> T unchecked(java.util.concurrent.Callable<T> action) {
        try {
            return action.call();
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
