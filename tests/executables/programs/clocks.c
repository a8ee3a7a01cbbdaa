// Behaviors of the vDSO. Unlike Linux, the simulator has an exact time for each reading of a clock.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <sys/auxv.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>

#include "behaviors.h"

enum { READING_NS = 200 };

static volatile bool is_set;

static void *find(const char *name) {
    void *library = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
    CHECK(library);
    void *function = dlvsym(library, name, "LINUX_2.6");
    CHECK(function);
    return function;
}

static long trapped_ns(clockid_t clock) {
    struct timespec time;
    CHECK(!syscall(SYS_clock_gettime, clock, &time));
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static void *set_later(void *) {
    usleep(5000);
    is_set = true;
    return nullptr;
}

BEHAVIOR(the_functions_lie_within_the_library) {
    CHECK((unsigned long)find("__vdso_clock_gettime") - getauxval(AT_SYSINFO_EHDR) < 4096);
}

BEHAVIOR(each_clock_agrees_with_the_system_call) {
    typeof(clock_gettime) *read_clock = find("__vdso_clock_gettime");
    for (clockid_t clock = CLOCK_REALTIME; clock <= CLOCK_BOOTTIME; clock++) {
        struct timespec time;
        long before_ns = trapped_ns(clock);
        CHECK(!read_clock(clock, &time));
        CHECK(time.tv_sec * 1000000000 + time.tv_nsec == before_ns + READING_NS);
        CHECK(trapped_ns(clock) == before_ns + 2 * READING_NS);
    }
}

BEHAVIOR(the_older_functions_read_the_wall_clock) {
    typeof(gettimeofday) *read_microseconds = find("__vdso_gettimeofday");
    typeof(time) *read_seconds = find("__vdso_time");
    struct timeval time;
    long before_ns = trapped_ns(CLOCK_REALTIME);
    CHECK(!read_microseconds(&time, nullptr));
    CHECK(time.tv_sec * 1000000 + time.tv_usec == (before_ns + READING_NS) / 1000);
    CHECK(read_seconds(nullptr) == (before_ns + 2 * READING_NS) / 1000000000);
}

BEHAVIOR(invalid_arguments_fail) {
    typeof(clock_gettime) *read_clock = find("__vdso_clock_gettime");
    CHECK(read_clock(99, &(struct timespec){}) == -EINVAL);
    CHECK(read_clock(CLOCK_MONOTONIC, (struct timespec *)8) == -EFAULT);
}

BEHAVIOR(a_loop_on_the_clock_lets_other_threads_run) {
    typeof(time) *read_seconds = find("__vdso_time");
    pthread_t thread;
    time_t start = read_seconds(nullptr);
    CHECK(!pthread_create(&thread, nullptr, set_later, nullptr));
    while (!is_set) CHECK(read_seconds(nullptr) >= start);
}

BEHAVIOR(the_library_survives_exec) {
    execl("/proc/self/exe", "clocks", "again", nullptr);
    CHECK(false);
}

int main(int count, char **) {
    if (count > 1) {
        each_clock_agrees_with_the_system_call();
        return 0;
    }
    run_behaviors();
    pause();
}
