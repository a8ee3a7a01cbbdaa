// Prints how many microseconds a sleep of 20 us and one of 3 ms take.
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static long now_us(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static void measure(long duration_us) {
    long start = now_us();
    usleep(duration_us);
    printf("%ld\n", now_us() - start);
}

int main(void) {
    measure(20);
    measure(3000);
    fflush(stdout);
    pause();
}
