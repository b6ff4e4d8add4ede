// Runs Kafka's command-line tools in one JVM, to avoid the startup cost of each.
// Each input line is a class name and its arguments, separated by tabs. The output is the tool's stdout and stderr,
// followed by the line "=== exit N".
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.kafka.common.utils.internals.Exit;

public class Tools {
    /** Thrown in place of exiting. Some tools catch it and exit again, so later codes and output are discarded. */
    static class ToolExit extends Error {
        ToolExit() {
            super(null, null, false, false);
        }
    }

    static final PrintStream OUT = System.out, DISCARD = new PrintStream(OutputStream.nullOutputStream());
    static Integer code;

    static void redirectOutput(PrintStream to) {
        System.setOut(to);
        System.setErr(to);
    }

    static void interceptExit(int status) {
        if (code == null) code = status;
        redirectOutput(DISCARD);
        throw new ToolExit();
    }

    static int call(String[] args) throws ReflectiveOperationException {
        var main = Class.forName(args[0]).getMethod("main", String[].class);
        code = null;
        redirectOutput(OUT);
        try {
            main.invoke(null, (Object) Arrays.copyOfRange(args, 1, args.length));
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof ToolExit)) {
                e.getCause().printStackTrace();
                return 1;
            }
        }
        return code == null ? 0 : code;
    }

    public static void main(String[] args) throws Exception {
        Exit.setExitProcedure((status, message) -> interceptExit(status));
        Exit.setHaltProcedure((status, message) -> interceptExit(status));
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            int status = call(line.split("\t"));
            OUT.println("\n=== exit " + status);
            OUT.flush();
        }
    }
}
