// A table of behaviors. Each runs in a child, and prints "ok" or the check that failed.
#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

static struct { const char *name; void (*run)(void); } behaviors[100];
static int behavior_count;

#define BEHAVIOR(function) \
    static void function(void); \
    __attribute__((constructor)) static void add_##function(void) { \
        behaviors[behavior_count].name = #function; \
        behaviors[behavior_count++].run = function; \
    } \
    static void function(void)
#define CHECK(condition) ((condition) ? (void)0 : fail(__LINE__, #condition))
#define FAILS(call, error) CHECK((call) == -1 && errno == error)
#define CHILD(...) ({ pid_t forked = fork(); if (!forked) { __VA_ARGS__; _exit(0); } forked; })

static int ends[2];  // a new pipe for each behavior

static void fail(int line, const char *condition) {
    dprintf(1, "line %d, errno %d: %s; ", line, errno, condition);
    _exit(1);
}

static int status_of(pid_t child) {
    int status;
    CHECK(waitpid(child, &status, 0) == child);
    return status & ~WCOREFLAG;
}

static int run_behaviors(void) {
    for (int i = 0; i < behavior_count; i++) {
        dprintf(1, "%s: ", behaviors[i].name);
        int status = status_of(CHILD(CHECK(!pipe(ends)); behaviors[i].run()));
        dprintf(1, status ? "status %#x\n" : "ok\n", status);
    }
    return 0;
}
