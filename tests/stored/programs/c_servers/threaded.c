/* A store with a thread for each connection, and one that syncs the log in the background.
 *
 * Its bug is that it acknowledges a write before that sync, so a power loss can undo the write.
 */
#include <pthread.h>
#include <stdint.h>

#include "protocol.h"

enum { SYNC_DELAY_US = 100000 };

struct record {
    char key[WORD_SIZE];
    char value[WORD_SIZE];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t written = PTHREAD_COND_INITIALIZER;
static int log_file;
static off_t log_size;
static int is_dirty;

static void get(const char *key, char *value) {
    struct record record;
    pthread_mutex_lock(&lock);
    for (off_t offset = 0; offset < log_size; offset += sizeof record) {
        require(pread(log_file, &record, sizeof record, offset), "pread");
        if (strncmp(record.key, key, WORD_SIZE) == 0) {
            snprintf(value, WORD_SIZE, "%.31s", record.value);
        }
    }
    pthread_mutex_unlock(&lock);
}

static void put(const char *key, const char *value) {
    struct record record = {0};
    strcpy(record.key, key);
    strcpy(record.value, value);
    pthread_mutex_lock(&lock);
    log_size += require(pwrite(log_file, &record, sizeof record, log_size), "pwrite");
    is_dirty = 1;
    pthread_cond_signal(&written);
    pthread_mutex_unlock(&lock);
}

static void *sync_log(void *unused) {
    for (;;) {
        pthread_mutex_lock(&lock);
        while (!is_dirty) {
            pthread_cond_wait(&written, &lock);
        }
        is_dirty = 0;
        pthread_mutex_unlock(&lock);
        usleep(SYNC_DELAY_US);
        require(fdatasync(log_file), "fdatasync");
    }
    return unused;
}

static void *serve_in_thread(void *connection) {
    serve((intptr_t)connection);
    return NULL;
}

static void start_thread(void *(*function)(void *), intptr_t argument) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, function, (void *)argument) != 0) {
        abort();
    }
    pthread_detach(thread);
}

static void open_log(void) {
    log_file = require(open("log", O_RDWR | O_CREAT, 0600), "open");
    log_size = require(lseek(log_file, 0, SEEK_END), "lseek");
    log_size -= log_size % sizeof(struct record); /* the next write replaces a torn record */

    int folder = require(open(".", O_RDONLY), "open");
    require(fsync(folder), "fsync");
    close(folder);
}

int main(int count, char **arguments) {
    if (count != 5) {
        return 2;
    }
    open_log();
    start_thread(sync_log, 0);
    int listener = start_listening(arguments);
    for (;;) {
        start_thread(serve_in_thread, require(accept(listener, NULL, NULL), "accept"));
    }
}
