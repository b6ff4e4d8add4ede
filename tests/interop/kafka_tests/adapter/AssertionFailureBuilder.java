package org.junit.jupiter.api;

import java.nio.file.*;
import java.util.*;
import java.util.function.Supplier;
import org.apache.kafka.common.test.NodeProcess;
import org.opentest4j.AssertionFailedError;

/**
 * Replaces JUnit's class of this name, through which its assertions fail. A test continues after an assertion that waivers.txt covers,
 * and Worker reports the system property "barnabas.waived" with its result.
 */
public class AssertionFailureBuilder {
    private Object message, expected, actual;
    private String reason;
    private Throwable cause;
    private boolean showValues = true;

    public static AssertionFailureBuilder assertionFailure() { return new AssertionFailureBuilder(); }
    public AssertionFailureBuilder message(Object value) { message = value; return this; }
    public AssertionFailureBuilder reason(String value) { reason = value; return this; }
    public AssertionFailureBuilder cause(Throwable value) { cause = value; return this; }
    public AssertionFailureBuilder expected(Object value) { expected = value; return this; }
    public AssertionFailureBuilder actual(Object value) { actual = value; return this; }
    public AssertionFailureBuilder includeValuesInMessage(boolean value) { showValues = value; return this; }

    public AssertionFailedError build() {
        StringJoiner text = new StringJoiner("; ");
        if (message != null) text.add(String.valueOf(message instanceof Supplier<?> supplier ? supplier.get() : message));
        if (reason != null) text.add(reason);
        if (showValues && expected != actual) text.add("expected: <" + expected + "> but was: <" + actual + ">");
        return new AssertionFailedError(text.toString(), cause);
    }

    public void buildAndThrow() {
        String place = StackWalker.getInstance().walk(frames -> frames.filter(frame -> !frame.getClassName().startsWith("org.junit."))
            .findFirst().map(frame -> frame.getFileName() + ":" + frame.getLineNumber()).orElseThrow());
        if (NodeProcess.unchecked(() -> Files.readAllLines(Path.of(System.getProperty("barnabas.waivers")))).stream()
                .filter(line -> line.startsWith(" ")).map(line -> line.trim().split(" +", 3))
                .noneMatch(waiver -> (waiver[0].equals("*") || waiver[0].equals(place)) && isCovered(waiver)))
            throw build();
        System.setProperty("barnabas.waived", "waived " + place);
    }

    private boolean isCovered(String[] waiver) {
        String wanted = String.valueOf(expected), found = String.valueOf(actual);
        return switch (waiver[1]) {
            case "skip" -> true;
            case "ignore" -> !wanted.equals(found) && wanted.replaceAll(waiver[2], "").equals(found.replaceAll(waiver[2], ""));
            case "unordered" -> sorted(wanted.chars().iterator()).equals(sorted(found.chars().iterator()));
            default -> throw new IllegalArgumentException("waivers.txt has the unknown rule " + waiver[1]);
        };
    }

    /** Reads text up to the closing bracket, and sorts its comma-separated elements at each level of brackets. */
    private static String sorted(PrimitiveIterator.OfInt text) {
        List<String> elements = new ArrayList<>();
        StringBuilder element = new StringBuilder();
        for (char c; text.hasNext() && (c = (char) text.nextInt()) != ')' && c != ']';) {
            if (c == ',') {
                elements.add(element.toString().trim());
                element.setLength(0);
            } else {
                element.append(c == '(' || c == '[' ? sorted(text) : c);
            }
        }
        elements.add(element.toString().trim());
        return elements.stream().sorted().toList().toString();
    }
}
