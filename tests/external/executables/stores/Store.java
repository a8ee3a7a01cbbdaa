import java.io.BufferedInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;

/** java Store PORT MODE: the store of tests/executables/programs/store.c, on a thread pool. */
public class Store {
    private final Map<String, String> table = new HashMap<>();
    private final FileOutputStream log = new FileOutputStream("log", true);
    private final boolean syncs;

    Store(boolean syncs) throws IOException {
        this.syncs = syncs;
        log.getFD().sync();
        Files.readAllLines(Path.of("log")).forEach(this::apply);
    }

    private String apply(String line) {
        var parts = line.split("\t");
        if (parts[0].equals("put")) table.put(parts[1], parts[2]);
        return table.getOrDefault(parts[1], "null");
    }

    private synchronized String perform(String line) throws IOException {
        if (line.startsWith("put")) {
            log.write(line.concat("\n").getBytes());
            if (syncs) log.getFD().sync();
        }
        return apply(line);
    }

    private void serve(Socket connection) {
        try (connection) {
            var input = new BufferedInputStream(connection.getInputStream());
            var line = new StringBuilder();
            for (int next = input.read(); next != '\n'; next = input.read()) {
                if (next < 0) return;
                line.append((char) next);
            }
            connection.getOutputStream().write(perform(line.toString()).concat("\n").getBytes());
        } catch (IOException error) {
            System.out.println(error);
        }
    }

    public static void main(String[] words) throws IOException {
        System.out.println(Math.random()); // it must repeat
        var store = new Store(!words[1].equals("no-sync"));
        var pool = Executors.newCachedThreadPool();
        var listener = new ServerSocket(Integer.parseInt(words[0]));
        while (true) {
            var connection = listener.accept();
            pool.execute(() -> store.serve(connection));
        }
    }
}
