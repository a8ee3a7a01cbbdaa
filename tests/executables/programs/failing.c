// `failing PORT [ACTION]` performs the action at its start. It then performs each request as one, in a thread of its own.
#define _GNU_SOURCE
#include <assert.h>
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define ON(name) if (!strcmp(action, name))

static volatile long zero;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void report_and_raise(int number) {
    for (int i = 0; i < 20; i++) puts("crash report");
    signal(number, SIG_DFL);
    raise(number);
}

static long perform(const char *line);
static const char *next_action;
static sigjmp_buf recovery;
static char *page;

// Performs `next_action`, except after a fault in `page`, which it repairs.
static void on_fault(int number, siginfo_t *info, void *context) {
    if (info->si_addr == page) mprotect(page, 1, PROT_READ);
    else perform(next_action);
}

static void catch_faults(const char *action) {
    next_action = action;
    page = mmap(0, 1, PROT_NONE, MAP_PRIVATE | MAP_ANON, -1, 0);
    sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER}, 0);
}

static long perform(const char *line) {
    char action[32] = "";
    int number = 0;
    sscanf(line, "%31s %d", action, &number);
    const char *rest = line + strlen(action) + 1;  // some actions continue with another
    printf("performing %s\n", action);
    ON("null") return *(int *)zero;
    ON("divide") return number / zero;
    ON("trap") __builtin_trap();
    ON("beyond-file") return *(char *)mmap(0, 1, PROT_READ, MAP_SHARED, open("empty", O_RDWR | O_CREAT, 0600), 0);
    ON("overflow") for (signal(SIGSEGV, report_and_raise);;) *(volatile char *)alloca(1000) = 0;
    ON("reported") return signal(SIGSEGV, report_and_raise), perform("null");
    ON("wild-handler") return signal(SIGUSR1, (void *)0x4141414141414141), raise(SIGUSR1);
    ON("alternate") return sigaltstack(&(stack_t){malloc(1 << 16), 0, 1 << 16}, 0), perform(rest);
    ON("caught") return catch_faults(rest), perform("null");
    ON("repaired") return catch_faults(""), *(volatile char *)page, perform(rest);
    ON("jump") siglongjmp(recovery, 1);
    ON("recovered") return perform(sigsetjmp(recovery, 1) ? rest : "caught jump");
    ON("abort") abort();
    ON("double-free") {
        char *volatile buffer = malloc(40);
        free(buffer);
        free(buffer);
    }
    // Rust 1.100 prints a panic in this way.
    ON("panic") return fputs("\nthread 'main' (7) panicked at src/log.rs:15:9:\nno entries\n", stderr), perform(rest);
    ON("say") return puts(rest), exit(2), 0;
    ON("refused") {
        struct sockaddr_in closed = {AF_INET, htons(1), {htonl(INADDR_LOOPBACK)}};
        connect(socket(AF_INET, SOCK_STREAM, 0), (struct sockaddr *)&closed, sizeof closed);
        return perform(rest);
    }
    ON("eof") {
        int pair[2];
        socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
        close(pair[1]);
        read(pair[0], action, 1);
        return perform(rest);
    }
    ON("assert") assert(zero == 1);
    ON("redirect") return freopen("errors.log", "w", stderr), setbuf(stderr, 0), perform(rest);
    ON("reported-assert") return signal(SIGABRT, report_and_raise), perform("assert");
    ON("complain") return fputs("assertion ", stderr), fputs("failed: a < b\n", stderr), perform(rest);
    ON("thread-complains") {
        pthread_t thread;
        pthread_create(&thread, 0, (void *)perform, "complain nothing");
        pthread_join(thread, 0);
        return perform(rest);
    }
    ON("glance") return poll(0, 0, 0), perform(rest);
    ON("poll") return poll(0, 0, 1), perform(rest);
    ON("join") {
        pthread_t other;
        pthread_create(&other, 0, (void *(*)(void *))(void (*)(void))usleep, (void *)(long)number);
        return pthread_join(other, 0), perform(strchr(rest, ' ') + 1);
    }
    ON("sleep") return usleep(1), perform(rest);
    ON("exit") exit(number);
    ON("await-sigterm") return signal(SIGTERM, _exit), pause();
    ON("terminate") raise(SIGTERM);
    ON("child") {
        if (!fork()) _exit(perform(rest));
        wait(&number);
        return number;
    }
    ON("helper") if (!fork()) pause();
    ON("deadlock") for (;;) pthread_mutex_lock(&mutex);
    ON("spin") while (!zero) {}
    ON("daemon") return daemon(1, 1);
    ON("system") return system(rest);
    ON("stop") raise(SIGSTOP);
    ON("int80") __asm__ volatile("int $0x80" : : "a"(20));  // getpid
    ON("vector") __asm__ volatile(".byte 0xc5, 0xf8, 0x0b, 0xc0");  // no processor has it
    ON("profile") setitimer(ITIMER_PROF, &(struct itimerval){.it_value = {1}}, 0);
    ON("call") return syscall(number);
    ON("allocate") return *(char *)mmap(0, 1L << 30, PROT_READ, MAP_PRIVATE | MAP_ANON, -1, 0);
    ON("allocate-or-exit") if (!malloc(1L << 30)) exit(1);
    ON("huge-read") return syscall(SYS_read, 0, action, 1L << 60);
    ON("open-many") while (number--) open("/dev/null", O_RDONLY);
    ON("pid") return getpid();
    ON("kill") return kill(number, SIGKILL) ? errno : 0;
    ON("tkill") return syscall(SYS_tkill, number, SIGKILL) ? errno : 0;
    ON("tgkill") return syscall(SYS_tgkill, number, number, SIGKILL) ? errno : 0;
    ON("sigqueue") return sigqueue(number, SIGKILL, (union sigval){0}) ? errno : 0;
    ON("random") return *(long *)getauxval(AT_RANDOM);
    ON("cycles") return __builtin_ia32_rdtsc();
    ON("address") return (long)malloc(1) ^ (long)&number ^ (long)perform;
    ON("has-rdrand") {
        unsigned eax, ebx, ecx, edx;
        __cpuid(1, eax, ebx, ecx, edx);
        return !!(ecx & bit_RDRND);
    }
    ON("discard") return write(open("/dev/null", O_WRONLY), &number, sizeof number);
    ON("save") {
        int file = open("a", O_WRONLY | O_CREAT, 0600);
        return write(file, "x", 1) != 1 || fsync(file) || rename("a", "b") || unlink("b");
    }
    ON("exists") return !access(rest, F_OK);
    return 0;
}

static void *serve(void *argument) {
    FILE *connection = argument;
    char line[100];
    pthread_setname_np(pthread_self(), "worker");
    if (fscanf(connection, "%99[^\n]%*c", line) == 1) dprintf(fileno(connection), "%ld\n", perform(line));
    fclose(connection);
    return 0;
}

int main(int count, char **words) {
    struct sockaddr_in address = {AF_INET, htons(atoi(words[1]))};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setlinebuf(stdout);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 8)) return 1;
    if (count > 2) perform(words[2]);
    for (pthread_t thread;;) pthread_create(&thread, 0, serve, fdopen(accept(listener, 0, 0), "r"));
}
