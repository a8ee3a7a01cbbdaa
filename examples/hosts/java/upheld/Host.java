package upheld;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Connects Java code to the suites for nodes: {@code upheld conform SUITE --bin "java -jar node.jar"}.
 * It needs Java 25 and Gson.
 *
 * <p>One process hosts all nodes of many runs, and handles one event at a time. A run can be replayed only if a node is
 * a function of its events. So keep no state in static fields, start no threads, and take time and randomness from
 * {@link Env}. Do not depend on the order of {@code Map.of}, {@code Set.of} or identity hash codes.
 */
public final class Host {
    private static final int PROTOCOL_VERSION = 1;
    static final Gson GSON = new GsonBuilder().serializeNulls().disableHtmlEscaping().create();

    /** A member of the cluster, from its start to its crash. */
    public interface Node {
        /** Handles a {@code message}, a {@code timer} or an event of the log interface. */
        void step(String kind, JsonObject event);

        /** Returns the object that the debugger shows. */
        default Object state() {
            return null;
        }
    }

    private record Instance(Node node, Env env) {}

    private final JsonObject description;
    private final Function<Env, Node> start;
    private final Map<Long, Instance> instances = new HashMap<>();

    private Host(String description, Function<Env, Node> start) {
        this.description = GSON.fromJson(description, JsonObject.class);
        this.description.addProperty("protocol", PROTOCOL_VERSION);
        this.start = start;
    }

    /**
     * Answers events until the input ends. Other output goes to standard error.
     *
     * @param description the answer to {@code hello} in JSON, with keys such as {@code features} and {@code log}
     * @param start creates a node when it starts or restarts
     */
    public static void serve(String description, Function<Env, Node> start) throws IOException {
        var host = new Host(description, start);
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        PrintStream output = System.out;
        System.setOut(System.err);
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String answer = GSON.toJson(host.answer(GSON.fromJson(line, JsonObject.class)));
            output.write((answer + "\n").getBytes(UTF_8));
            output.flush();
        }
    }

    private Map<String, Object> answer(JsonObject event) {
        if (event.has("free")) {
            event.getAsJsonArray("free").forEach(handle -> instances.remove(handle.getAsLong()));
        }
        Map<String, Object> answer = new HashMap<>();
        answer.put("seq", event.get("seq"));
        try {
            answer.put("ok", dispatch(event.get("event").getAsString(), event));
        } catch (Throwable error) {
            error.printStackTrace();
            describe(error, answer);
        }
        return answer;
    }

    private Object dispatch(String kind, JsonObject event) {
        if (kind.equals("hello")) {
            return description;
        }
        long handle = event.get("handle").getAsLong();
        if (kind.equals("start")) {
            var env = new Env(event);
            instances.put(handle, new Instance(start.apply(env), env));
            return env.takeEffects();
        }
        Instance instance = instances.get(handle);
        if (kind.equals("state")) {
            return instance.node.state();
        }
        instance.env.event = event;
        instance.node.step(kind, event);
        return instance.env.takeEffects();
    }

    /** Adds the root cause of an error to the answer, with its first line outside the JDK. */
    private static void describe(Throwable error, Map<String, Object> answer) {
        while (error.getCause() != null) {
            error = error.getCause();
        }
        answer.put("error", error.toString());
        for (StackTraceElement frame : error.getStackTrace()) {
            if (!"java.base".equals(frame.getModuleName())) {
                answer.putIfAbsent("where", frame.getFileName() + ":" + frame.getLineNumber());
            }
        }
    }
}
