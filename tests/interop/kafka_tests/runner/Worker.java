// Runs JUnit tests for run.py, which makes all decisions. One JVM runs many tests, because its start costs more than most tests.
//
// With arguments, it prints "Class.method<TAB>unique id" for each test method in those jars or classes; for an argument @CLASS, only
// for the methods that are declared as cluster tests. Otherwise it exchanges lines of tab-separated fields with run.py:
//   in:  LOG_DIRECTORY UNIQUE_ID...            run these methods
//   out: ask NAME DESCRIPTION                  may this test run? The answer is "yes" or "no"
//   out: passed|failed|disabled NAME MESSAGE   a result; NAME is Class, Class.method or Class.method#INVOCATION
//   out: done idle|busy                        "busy" if the tests have left a thread or a process running
import java.io.*;
import java.nio.file.Path;
import java.util.*;
import org.apache.logging.log4j.core.config.Configurator;
import org.junit.jupiter.api.extension.*;
import org.junit.platform.engine.*;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

public class Worker implements TestExecutionListener {
    static final String DECLINED = "declined by run.py";
    static final PrintStream OUT = System.out;
    static final BufferedReader IN = new BufferedReader(new InputStreamReader(System.in));

    /** Asks before each test, because the invocations of a parameterized test are not known in advance. */
    public static class Gate implements ExecutionCondition {
        @Override
        public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
            UniqueId id = UniqueId.parse(context.getUniqueId());
            if (!Set.of("method", "test-template-invocation").contains(id.getLastSegment().getType()))
                return ConditionEvaluationResult.enabled(null);
            send("ask", name(id), context.getDisplayName());
            return "yes".equals(receive()) ? ConditionEvaluationResult.enabled(null) : ConditionEvaluationResult.disabled(DECLINED);
        }
    }

    static String name(UniqueId id) {
        StringBuilder name = new StringBuilder();
        for (UniqueId.Segment segment : id.getSegments()) {
            String value = segment.getValue();
            switch (segment.getType()) {
                case "class" -> name.append(value.substring(value.lastIndexOf('.') + 1));
                case "method", "test-template" -> name.append('.').append(value, 0, value.indexOf('('));
                case "test-template-invocation" -> name.append(value);
                default -> {}
            }
        }
        return name.toString();
    }

    static void send(String kind, String name, String text) {
        OUT.println(kind + "\t" + name + "\t" + text.replaceAll("\\s+", " "));
    }

    static String receive() {
        try {
            return IN.readLine();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        System.clearProperty("barnabas.waived");
        System.out.println("=== " + name(test.getUniqueIdObject()));
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        if (!reason.equals(DECLINED)) send("disabled", name(test.getUniqueIdObject()), reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        String name = name(test.getUniqueIdObject());
        Throwable error = result.getThrowable().orElse(null);
        if (error == null) {
            if (test.isTest()) send("passed", name, System.getProperty("barnabas.waived", ""));
            return;
        }
        System.out.println("=== " + name + " " + result.getStatus());
        error.printStackTrace(System.out);
        Throwable cause = error;
        while (cause.getCause() != null) cause = cause.getCause();
        // A test is aborted if one of its own assumptions does not hold.
        send(result.getStatus() == TestExecutionResult.Status.ABORTED ? "disabled" : "failed", name,
            cause == error ? error.toString() : error + ", caused by " + cause);
    }

    static LauncherDiscoveryRequest request(List<? extends DiscoverySelector> selectors) {
        return LauncherDiscoveryRequestBuilder.request().selectors(selectors)
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.params.displayname.default", "{argumentsWithNames}").build();
    }

    static boolean isClusterTest(TestIdentifier test) {
        return Arrays.stream(((MethodSource) test.getSource().orElseThrow()).getJavaMethod().getAnnotations())
            .anyMatch(annotation -> annotation.annotationType().getSimpleName().matches("ClusterTests?|ClusterTemplate"));
    }

    static boolean isIdle(Set<Thread> earlierThreads) {
        return ProcessHandle.current().children().findAny().isEmpty() && Thread.getAllStackTraces().keySet().stream()
            .allMatch(thread -> earlierThreads.contains(thread) || thread.getName().startsWith("process reaper"));
    }

    public static void main(String[] sources) throws IOException {
        // Kafka's discovery filter would hide the tests that it marks as flaky; exclusions.txt is the only list.
        Launcher launcher = LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
        for (String source : sources) {
            TestPlan plan = launcher.discover(request(source.endsWith(".jar") ? DiscoverySelectors.selectClasspathRoots(Set.of(Path.of(source)))
                : List.of(DiscoverySelectors.selectClass(source.replace("@", "")))));
            for (TestIdentifier test : plan.getDescendants(plan.getRoots().iterator().next()))
                if (name(test.getUniqueIdObject()).contains(".") && (!source.startsWith("@") || isClusterTest(test)))
                    OUT.println(name(test.getUniqueIdObject()) + "\t" + test.getUniqueId());
        }
        for (String line; sources.length == 0 && (line = receive()) != null;) {
            List<String> fields = List.of(line.split("\t"));
            Set<Thread> threads = Thread.getAllStackTraces().keySet();
            System.setProperty("barnabas.logs", fields.get(0));
            try (PrintStream log = new PrintStream(new FileOutputStream(fields.get(0) + "/tests.log"), true)) {
                System.setOut(log);
                System.setErr(log);
                Configurator.reconfigure();
                launcher.execute(request(fields.stream().skip(1).map(DiscoverySelectors::selectUniqueId).toList()), new Worker());
            }
            send("done", isIdle(threads) ? "idle" : "busy", "");
        }
        Runtime.getRuntime().halt(0); // Some tests leave threads running.
    }
}
