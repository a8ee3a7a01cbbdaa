/* What both servers share. They are started as `SERVER NUMBER PORT PRIMARY_HOST PRIMARY_PORT`.
 *
 * A connection carries one request, "get KEY null" or "put KEY VALUE", and one reply in JSON. The first node has the
 * data, and the others forward requests to it.
 *
 * Saved runs have the digests of the executables, so a change to the code here ends their comparison.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { WORD_SIZE = 32, LINE_SIZE = 128 };

static int is_primary;
static struct sockaddr_in primary;

/* Each server defines these. `get` leaves `value` unchanged if the key is absent. */
static void get(const char *key, char *value);
static void put(const char *key, const char *value);

static int require(int result, const char *call) {
    if (result < 0) {
        perror(call);
        exit(1);
    }
    return result;
}

/* Read the command line, and return a listening socket. */
static int start_listening(char **arguments) {
    is_primary = atoi(arguments[1]) == 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[2]))};
    primary.sin_family = AF_INET;
    primary.sin_port = htons(atoi(arguments[4]));
    inet_pton(AF_INET, arguments[3], &primary.sin_addr);
    signal(SIGPIPE, SIG_IGN);

    int listener = require(socket(AF_INET, SOCK_STREAM, 0), "socket");
    int enabled = 1;
    require(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled), "setsockopt");
    require(bind(listener, (struct sockaddr *)&address, sizeof address), "bind");
    require(listen(listener, 16), "listen");
    return listener;
}

/* Read one line without its newline, and return whether it was complete. */
static int read_line(int connection, char *line) {
    size_t length = 0;
    while (length < LINE_SIZE) {
        ssize_t count = read(connection, line + length, LINE_SIZE - length);
        if (count <= 0) {
            return 0;
        }
        length += count;
        if (line[length - 1] == '\n') {
            line[length - 1] = '\0';
            return 1;
        }
    }
    return 0;
}

/* Send a request to the primary, and return whether it replied. */
static int forward(const char *request, char *reply) {
    int connection = require(socket(AF_INET, SOCK_STREAM, 0), "socket");
    int has_reply = 0;
    if (connect(connection, (struct sockaddr *)&primary, sizeof primary) == 0) {
        dprintf(connection, "%s\n", request);
        has_reply = read_line(connection, reply);
    }
    close(connection);
    return has_reply;
}

/* Perform a request on this node, and return whether it was valid. */
static int perform(const char *request, char *reply) {
    char action[WORD_SIZE], key[WORD_SIZE], value[WORD_SIZE];
    if (sscanf(request, "%31s %31s %31s", action, key, value) != 3) {
        return 0;
    }
    strcpy(reply, "null");
    if (strcmp(action, "put") == 0) {
        put(key, value);
    } else {
        get(key, reply);
    }
    return 1;
}

static void serve(int connection) {
    char request[LINE_SIZE], reply[LINE_SIZE];
    if (read_line(connection, request)) {
        int has_reply = is_primary ? perform(request, reply) : forward(request, reply);
        if (has_reply) {
            dprintf(connection, "%s\n", reply);
        }
    }
    close(connection);
}
