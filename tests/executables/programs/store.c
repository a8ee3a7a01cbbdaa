// store PORT MODE: a key-value store with a log, and a thread for each connection.
// A request is a line with the action, the key and the value, separated by tabs. The mode "no-sync" skips fsync.
// The mode "probe" tests whether the port is free, some time before it serves.
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KEYS_MAX = 256, TEXT_MAX = 1024 };

static struct {
    char key[TEXT_MAX], value[TEXT_MAX];
} table[KEYS_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static FILE *log_file;
static int syncs;

// Applies a request, and returns the key's value. Returns NULL if the line is incomplete.
static const char *apply(const char *line) {
    char key[TEXT_MAX], value[TEXT_MAX], end;
    if (sscanf(line, "%*s\t%[^\t]\t%[^\n]%c", key, value, &end) != 3) return NULL;
    int at = 0;
    while (table[at].key[0] && strcmp(table[at].key, key)) at++;
    strcpy(table[at].key, key);
    if (!strncmp(line, "put", 3)) strcpy(table[at].value, value);
    return table[at].value[0] ? table[at].value : "null";
}

static void *serve(void *connection) {
    char line[TEXT_MAX];
    if (fgets(line, sizeof line, connection) && strchr(line, '\n')) {
        pthread_mutex_lock(&lock);
        if (!strncmp(line, "put", 3)) {
            fputs(line, log_file);
            fflush(log_file);
            if (syncs) fsync(fileno(log_file));
        }
        dprintf(fileno(connection), "%s\n", apply(line));
        pthread_mutex_unlock(&lock);
    }
    fclose(connection);
    return NULL;
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    syncs = strcmp(words[2], "no-sync");
    log_file = fopen("log", "a+");
    fsync(fileno(log_file));
    char line[TEXT_MAX];
    while (fgets(line, sizeof line, log_file)) apply(line);

    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(words[1]))};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return 1;
    if (!strcmp(words[2], "probe")) {
        close(listener);
        usleep(200000);
        words[2] = "sync";
        return main(count, words);
    }
    for (;;) {
        int connection = accept(listener, NULL, NULL);
        if (connection < 0) continue;
        pthread_t thread;
        pthread_create(&thread, NULL, serve, fdopen(connection, "r"));
        pthread_detach(thread);
    }
}
