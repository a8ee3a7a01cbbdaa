/* A store with a process for each connection, and a file for each key.
 *
 * Its bug is that it does not sync the folder after it renames a file, so a power loss can undo a write.
 */
#include <errno.h>
#include <sys/wait.h>

#include "protocol.h"

static void get(const char *key, char *value) {
    FILE *file = fopen(key, "r");
    if (file != NULL) {
        require(fscanf(file, "%31s", value), "fscanf");
        fclose(file);
    }
}

static void put(const char *key, const char *value) {
    char temporary[WORD_SIZE];
    snprintf(temporary, sizeof temporary, "%d.tmp", getpid());
    int file = require(open(temporary, O_WRONLY | O_CREAT | O_TRUNC, 0600), "open");
    require(dprintf(file, "%s\n", value), "write");
    require(fsync(file), "fsync");
    close(file);
    require(rename(temporary, key), "rename");
}

static void reap_children(int signal_number) {
    (void)signal_number;
    int saved_errno = errno;
    while (waitpid(-1, NULL, WNOHANG) > 0) {
    }
    errno = saved_errno;
}

int main(int count, char **arguments) {
    if (count != 5) {
        return 2;
    }
    struct sigaction action = {.sa_handler = reap_children, .sa_flags = SA_RESTART};
    require(sigaction(SIGCHLD, &action, NULL), "sigaction");
    int listener = start_listening(arguments);
    for (;;) {
        int connection = require(accept(listener, NULL, NULL), "accept");
        if (require(fork(), "fork") == 0) {
            close(listener);
            serve(connection);
            return 0;
        }
        close(connection);
    }
}
