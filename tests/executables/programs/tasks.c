// Behaviors of threads, signals, processes and clocks.
// No check has an upper limit on time that a busy computer could exceed.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include <xmmintrin.h>

#include "behaviors.h"

#define MS 1000000L

static volatile int handled, handling_thread, flag;
static siginfo_t last;
static char byte;
static struct timespec minute = {60};
static sigset_t none;

static void record(int number, siginfo_t *info, void *context) {
    last = *info;
    handling_thread = gettid();
    handled++;
}

static void on(int number, void *handler, int flags) {
    CHECK(!sigaction(number, &(struct sigaction){.sa_sigaction = handler, .sa_flags = flags | SA_SIGINFO}, 0));
}

static sigset_t mask(int how, int number) {
    sigset_t set = none;
    sigaddset(&set, number);
    CHECK(!pthread_sigmask(how, &set, 0));
    return set;
}

static int is_blocked(int number) {
    sigset_t set;
    pthread_sigmask(SIG_BLOCK, 0, &set);
    return sigismember(&set, number);
}

static void keep_interrupting(void *handler, int flags) {
    on(SIGALRM, handler, flags);
    CHECK(!setitimer(ITIMER_REAL, &(struct itimerval){{0, 5000}, {0, 5000}}, 0));
}

static pthread_t spawn(void *function, void *argument) {
    pthread_t thread;
    CHECK(!pthread_create(&thread, 0, function, argument));
    return thread;
}

static long join(pthread_t thread) {
    void *result;
    CHECK(!pthread_join(thread, &result));
    return (long)result;
}

static long now(clockid_t clock) {
    struct timespec time;
    CHECK(!clock_gettime(clock, &time));
    return time.tv_sec * 1000 * MS + time.tv_nsec;
}

static struct timespec at(long time) { return (struct timespec){time / (1000 * MS), time % (1000 * MS)}; }
static void *share(int file) { return mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | (file < 0 ? MAP_ANON : 0), file, 0); }
static void rest(void) { for (;;) pause(); }

static long futex(int *word, int operation, int value, long count, int *target, int extra) {
    return syscall(SYS_futex, word, operation, value, count, target, extra);
}

// Threads

static __thread long local = 7;
static long keep_own_state(long rounding) {
    CHECK(local == 7 && gettid() != getpid());
    local = rounding;
    _MM_SET_ROUNDING_MODE(rounding);
    usleep(1000);
    return local == rounding && _MM_GET_ROUNDING_MODE() == rounding;
}
BEHAVIOR(threads_have_their_own_data_and_registers) {
    pthread_t up = spawn(keep_own_state, (void *)_MM_ROUND_UP), down = spawn(keep_own_state, (void *)_MM_ROUND_DOWN);
    CHECK(join(up) && join(down) && local == 7 && _MM_GET_ROUNDING_MODE() == _MM_ROUND_NEAREST);
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static void increment(pthread_barrier_t *barrier) {
    pthread_barrier_wait(barrier);
    for (int i = 0; i < 10; i++) {
        pthread_mutex_lock(&mutex);
        int before = flag;
        sched_yield();
        flag = before + 1;
        pthread_mutex_unlock(&mutex);
    }
}
BEHAVIOR(a_mutex_excludes) {
    pthread_barrier_t barrier;
    pthread_t threads[3];
    pthread_barrier_init(&barrier, 0, 3);
    for (int i = 0; i < 3; i++) threads[i] = spawn(increment, &barrier);
    for (int i = 0; i < 3; i++) join(threads[i]);
    CHECK(flag == 30);
}

static void set_flag(void) {
    usleep(1000);
    flag = 1;
}
BEHAVIOR(polling_lets_other_threads_run) {
    for (spawn(set_flag, 0); !flag;) now(CLOCK_MONOTONIC);
    for (flag = 0, spawn(set_flag, 0); !flag;) getppid();
    for (flag = 0, spawn(set_flag, 0); !flag;) sched_yield();
}

BEHAVIOR(a_waiting_thread_can_be_cancelled) {
    pthread_t thread = spawn(rest, 0);
    usleep(5000);
    CHECK(!pthread_cancel(thread) && join(thread) == (long)PTHREAD_CANCELED);
}

static void exit_after(pthread_t thread) {
    join(thread);
    _exit(5);
}
BEHAVIOR(a_process_outlives_its_main_thread) {
    CHECK(status_of(CHILD(spawn(rest, 0); spawn(exit_after, (void *)pthread_self()); pthread_exit(0))) == 5 << 8);
}

BEHAVIOR(attributes_are_stored) {
    char name[16];
    cpu_set_t one = {0}, found;
    CHECK(!prctl(PR_SET_NAME, "a-name-that-is-too-long") && !prctl(PR_GET_NAME, name) && !strcmp(name, "a-name-that-is-"));
    CHECK(!prctl(PR_SET_KEEPCAPS, 1) && prctl(PR_GET_KEEPCAPS) == 1);
    FAILS(prctl(9999), EINVAL);
    CHECK(!sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0}) && sched_getscheduler(0) == SCHED_BATCH);
    FAILS(sched_setparam(0, &(struct sched_param){5}), EINVAL);
    FAILS(sched_setaffinity(0, sizeof one, &one), EINVAL);
    CPU_SET(sched_getcpu(), &one);
    CHECK(!sched_setaffinity(0, sizeof one, &one) && !sched_getaffinity(0, sizeof found, &found) && CPU_EQUAL(&one, &found));
}

// Futexes

static int word, other_word;
static long wait_on_word(long bits) { return futex(&word, FUTEX_WAIT_BITSET, 0, 0, 0, bits); }

BEHAVIOR(a_futex_checks_its_arguments) {
    FAILS(futex(&word, FUTEX_WAIT, -1, 0, 0, 0), EAGAIN);
    FAILS(futex(&word, FUTEX_WAIT, 0, (long)&(struct timespec){0, MS}, 0, 0), ETIMEDOUT);
    FAILS(futex(0, FUTEX_WAIT, 0, 0, 0, 0), EFAULT);
    FAILS(wait_on_word(0), EINVAL);
    FAILS(futex(&word, FUTEX_CMP_REQUEUE, 0, 1, &other_word, 9), EAGAIN);
    CHECK(futex(&word, FUTEX_WAKE, 1, 0, 0, 0) == 0);
}

BEHAVIOR(a_futex_heeds_requeues_bitsets_and_counts) {
    for (int i = 0; i < 3; i++) spawn(wait_on_word, (void *)2);
    for (int moved = 0; moved < 3; usleep(1000)) moved += futex(&word, FUTEX_CMP_REQUEUE, 0, 1, &other_word, 0);
    CHECK(futex(&word, FUTEX_WAKE, INT_MAX, 0, 0, 0) == 0);
    CHECK(futex(&other_word, FUTEX_WAKE_BITSET, INT_MAX, 0, 0, 1) == 0);
    CHECK(status_of(CHILD(_exit(futex(&other_word, FUTEX_WAKE, 1, 0, 0, 0)))) == 0);  // its memory is a copy
    CHECK(futex(&other_word, FUTEX_WAKE_BITSET, 1, 0, 0, 3) == 1);
    CHECK(futex(&other_word, FUTEX_WAKE, INT_MAX, 0, 0, 0) == 2);
}

BEHAVIOR(a_woken_futex_wait_succeeds_despite_a_signal) {
    on(SIGUSR1, record, 0);
    pthread_t waiter = spawn(wait_on_word, (void *)1);
    while (!futex(&word, FUTEX_WAKE, 1, 0, 0, 0)) usleep(1000);
    pthread_kill(waiter, SIGUSR1);
    CHECK(join(waiter) == 0);
}

BEHAVIOR(a_futex_wait_that_timed_out_is_not_woken) {
    FAILS(futex(&word, FUTEX_WAIT, 0, (long)&(struct timespec){0, MS}, 0, 0), ETIMEDOUT);
    CHECK(futex(&word, FUTEX_WAKE, 1, 0, 0, 0) == 0);
}

BEHAVIOR(a_shared_futex_may_have_two_addresses) {
    int file = open("shared", O_RDWR | O_CREAT, 0600);
    CHECK(!ftruncate(file, 4096));
    sem_t *semaphore = share(file);
    sem_init(semaphore, 1, 0);
    CHILD(usleep(5000); sem_post(share(file)));
    CHECK(!sem_wait(semaphore));
}

BEHAVIOR(a_robust_mutex_reports_a_dead_owner) {
    pthread_mutex_t *robust = share(-1);
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    CHECK(!pthread_mutex_init(robust, &attributes));
    join(spawn(pthread_mutex_lock, robust));
    CHECK(pthread_mutex_lock(robust) == EOWNERDEAD && !pthread_mutex_consistent(robust) && !pthread_mutex_unlock(robust));
    CHILD(pthread_mutex_lock(robust); write(ends[1], "x", 1); usleep(5000); raise(SIGKILL));
    CHECK(read(ends[0], &byte, 1) == 1 && pthread_mutex_lock(robust) == EOWNERDEAD);
}

// Signals

BEHAVIOR(a_handler_learns_the_sender) {
    on(SIGUSR1, record, SA_RESTART);
    CHECK(!raise(SIGUSR1) && handled == 1 && last.si_code == SI_TKILL && last.si_pid == getpid());
    pid_t child = CHILD(kill(getppid(), SIGUSR1));
    CHECK(!status_of(child) && handled == 2 && last.si_code == SI_USER && last.si_pid == child && last.si_uid == getuid());
}

BEHAVIOR(only_real_time_signals_queue) {
    sigset_t pending;
    on(SIGUSR1, record, 0);
    on(SIGRTMIN, record, 0);
    mask(SIG_BLOCK, SIGUSR1);
    mask(SIG_BLOCK, SIGRTMIN);
    for (int i = 0; i < 3; i++) CHECK(!raise(SIGUSR1) && !sigqueue(getpid(), SIGRTMIN, (union sigval){i}));
    CHECK(!handled && !sigpending(&pending) && sigismember(&pending, SIGUSR1));
    CHECK(!sigprocmask(SIG_SETMASK, &none, 0) && handled == 4);
}

BEHAVIOR(ignoring_discards_a_pending_signal) {
    mask(SIG_BLOCK, SIGUSR1);
    raise(SIGUSR1);
    signal(SIGUSR1, SIG_IGN);
    on(SIGUSR1, record, 0);
    mask(SIG_UNBLOCK, SIGUSR1);
    CHECK(!handled && !raise(SIGWINCH));
}

static void note_mask(int number) { flag = is_blocked(number); }
BEHAVIOR(the_flags_of_a_handler_apply) {
    on(SIGUSR1, note_mask, 0);
    CHECK(!raise(SIGUSR1) && flag && !is_blocked(SIGUSR1));
    on(SIGUSR1, note_mask, SA_NODEFER | SA_RESETHAND);
    CHECK(!raise(SIGUSR1) && !flag && signal(SIGUSR1, SIG_IGN) == SIG_DFL);
}

static void round_down(void) {
    CHECK(_MM_GET_ROUNDING_MODE() == _MM_ROUND_NEAREST);
    _MM_SET_ROUNDING_MODE(_MM_ROUND_DOWN);
}
BEHAVIOR(a_handler_has_its_own_floating_point_state) {
    on(SIGUSR1, round_down, 0);
    _MM_SET_ROUNDING_MODE(_MM_ROUND_UP);
    CHECK(!raise(SIGUSR1) && _MM_GET_ROUNDING_MODE() == _MM_ROUND_UP);
}

BEHAVIOR(invalid_signal_calls_fail) {
    FAILS(kill(getpid(), 65), EINVAL);
    FAILS(sigaction(SIGKILL, &(struct sigaction){.sa_handler = SIG_IGN}, 0), EINVAL);
    FAILS(sigprocmask(9, &none, 0), EINVAL);
    FAILS(sigaltstack(&(stack_t){&byte, 0, 1}, 0), ENOMEM);
    mask(SIG_BLOCK, SIGKILL);
    CHECK(!is_blocked(SIGKILL));
}

BEHAVIOR(a_signal_goes_to_a_thread_that_accepts_it) {
    on(SIGUSR1, record, 0);
    spawn(rest, 0);
    CHECK(!kill(getpid(), SIGUSR1) && handling_thread == gettid());
    mask(SIG_BLOCK, SIGUSR1);
    for (kill(getpid(), SIGUSR1); handled < 2;) usleep(1000);
    CHECK(handling_thread != gettid());
}

static sem_t semaphore;
BEHAVIOR(a_handler_interrupts_calls) {
    sem_init(&semaphore, 0, 0);
    keep_interrupting(record, 0);
    FAILS(read(ends[0], &byte, 1), EINTR);
    FAILS(sem_wait(&semaphore), EINTR);
    FAILS(pause(), EINTR);
}

static void unblock_later(void) {
    if (++handled == 3) write(ends[1], "x", 1);
    if (handled == 6) sem_post(&semaphore);
}
BEHAVIOR(only_some_calls_restart) {
    struct timespec left = {0};
    sem_init(&semaphore, 0, 0);
    keep_interrupting(unblock_later, SA_RESTART);
    CHECK(read(ends[0], &byte, 1) == 1 && !sem_wait(&semaphore));
    FAILS(poll(0, 0, -1), EINTR);
    FAILS(nanosleep(&minute, &left), EINTR);
    CHECK(left.tv_sec > 0 && left.tv_sec <= 60);
}

BEHAVIOR(an_interrupted_write_is_short) {
    static char data[1 << 22];
    keep_interrupting(record, SA_RESTART);
    long written = write(ends[1], data, sizeof data);
    CHECK(written > 0 && written < sizeof data);
}

BEHAVIOR(a_temporary_mask_lasts_for_one_wait) {
    on(SIGUSR1, record, SA_RESTART);
    mask(SIG_BLOCK, SIGUSR1);
    CHECK(!ppoll(0, 0, &(struct timespec){0, MS}, &none) && is_blocked(SIGUSR1));
    FAILS((raise(SIGUSR1), sigsuspend(&none)), EINTR);
    FAILS((raise(SIGUSR1), ppoll(0, 0, &minute, &none)), EINTR);
    FAILS((raise(SIGUSR1), pselect(0, 0, 0, 0, &minute, &none)), EINTR);
    FAILS((raise(SIGUSR1), epoll_pwait(epoll_create1(0), &(struct epoll_event){0}, 1, -1, &none)), EINTR);
    CHECK(handled == 4 && is_blocked(SIGUSR1));
}

BEHAVIOR(a_blocked_signal_can_be_awaited) {
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    FAILS(sigtimedwait(&set, 0, &(struct timespec){0, MS}), EAGAIN);
    pid_t child = CHILD(usleep(1000); _exit(3));
    CHECK(sigwaitinfo(&set, &last) == SIGCHLD && last.si_pid == child && last.si_code == CLD_EXITED && last.si_status == 3);
}

BEHAVIOR(a_blocked_signal_can_be_read) {
    sigset_t set = mask(SIG_BLOCK, SIGUSR1);
    struct signalfd_siginfo info;
    int file = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    pid_t child = CHILD(usleep(1000); sigqueue(getppid(), SIGUSR1, (union sigval){42}));
    CHECK(poll(&(struct pollfd){file, POLLIN}, 1, -1) == 1 && read(file, &info, sizeof info) == sizeof info);
    CHECK(info.ssi_signo == SIGUSR1 && info.ssi_pid == child && info.ssi_int == 42 && fcntl(file, F_GETFD) == FD_CLOEXEC);
    FAILS(read(file, &info, sizeof info), EAGAIN);
}

BEHAVIOR(a_broken_pipe_signals) {
    close(ends[0]);
    CHECK(status_of(CHILD(write(ends[1], "x", 1))) == SIGPIPE);
    on(SIGPIPE, record, 0);
    CHECK(!socketpair(AF_UNIX, SOCK_STREAM, 0, ends) && !shutdown(ends[1], SHUT_WR));
    FAILS(send(ends[1], "x", 1, MSG_NOSIGNAL), EPIPE);
    FAILS(send(ends[1], "x", 1, 0), EPIPE);
    CHECK(handled == 1);
}

static void unprotect(int number, siginfo_t *info) { CHECK(!mprotect(info->si_addr, 1, PROT_READ | PROT_WRITE)); }
static void skip(int number, siginfo_t *info, ucontext_t *context) { context->uc_mcontext.gregs[REG_RIP] += 2; }
BEHAVIOR(a_handler_can_repair_a_fault) {
    volatile char *page = mmap(0, 1, PROT_NONE, MAP_PRIVATE | MAP_ANON, -1, 0);
    on(SIGSEGV, unprotect, 0);
    on(SIGILL, skip, 0);
    *page = 9;
    __asm__ volatile("ud2");
    CHECK(*page == 9);
}

static sigjmp_buf escape;
static void leave_stack(void) {
    stack_t stack;
    CHECK(!sigaltstack(0, &stack) && stack.ss_flags == SS_ONSTACK);
    siglongjmp(escape, 1);
}
static long overflow(void) {
    CHECK(!sigaltstack(&(stack_t){malloc(1 << 16), 0, 1 << 16}, 0));
    if (sigsetjmp(escape, 1)) return 1;
    for (;;) *(volatile char *)alloca(1000) = 0;
}
BEHAVIOR(an_overflow_is_handled_on_the_alternate_stack) {
    on(SIGSEGV, leave_stack, SA_ONSTACK);
    CHECK(join(spawn(overflow, 0)) == 1);
}

// Processes

BEHAVIOR(a_child_has_copies) {
    pid_t parent = getpid();
    umask(022);
    CHECK(!mkdir("inner", 0700));
    CHECK(!status_of(CHILD(flag = 1; close(ends[1]); umask(0); CHECK(!chdir("inner") && getppid() == parent))));
    CHECK(!flag && write(ends[1], "x", 1) == 1 && umask(0) == 022 && !rmdir("inner"));
}

BEHAVIOR(a_child_inherits_handlers_but_no_pending_signal_or_alarm) {
    on(SIGUSR1, record, 0);
    mask(SIG_BLOCK, SIGUSR1);
    raise(SIGUSR1);
    alarm(1000);
    CHECK(!status_of(CHILD(CHECK(is_blocked(SIGUSR1) && !alarm(0)); mask(SIG_UNBLOCK, SIGUSR1); raise(SIGUSR1); CHECK(handled == 1))));
    CHECK(alarm(0) > 0 && alarm(0) == 0);
}

BEHAVIOR(vfork_shares_memory_and_suspends_the_parent) {
    pid_t child = vfork();
    if (!child) {
        set_flag();
        _exit(2);
    }
    CHECK(flag && status_of(child) == 2 << 8);
}

BEHAVIOR(a_child_is_a_zombie_until_it_is_awaited) {
    pid_t child = CHILD(spawn(rest, 0); rest());
    CHECK(!waitpid(-1, 0, WNOHANG) && !kill(child, SIGTERM) && !waitid(P_PID, child, &last, WEXITED | WNOWAIT));
    CHECK(last.si_code == CLD_KILLED && last.si_status == SIGTERM && !kill(child, 0) && status_of(child) == SIGTERM);
    FAILS(wait(0), ECHILD);
}

BEHAVIOR(ignored_children_leave_no_zombies) {
    signal(SIGCHLD, SIG_IGN);
    CHILD(usleep(1000));
    FAILS(wait(0), ECHILD);
}

BEHAVIOR(an_orphan_continues_and_can_be_notified) {
    sigset_t set = mask(SIG_BLOCK, SIGUSR1);
    CHECK(!status_of(CHILD(
        pid_t parent = getpid();
        CHILD(prctl(PR_SET_PDEATHSIG, SIGUSR1); write(ends[1], "x", 1); sigwaitinfo(&set, 0);
              CHECK(getppid() != parent); write(ends[1], "y", 1));
        read(ends[0], &byte, 1))));
    close(ends[1]);
    CHECK(read(ends[0], &byte, 1) == 1 && byte == 'y' && read(ends[0], &byte, 1) == 0);
}

BEHAVIOR(a_signal_reaches_a_process_group) {
    pid_t first = CHILD(rest()), second = CHILD(rest());
    CHECK(!setpgid(first, 0) && !setpgid(second, first) && getpgid(second) == first && !kill(-first, SIGKILL));
    CHECK(status_of(first) == SIGKILL && status_of(second) == SIGKILL);
    CHECK(setsid() == getpid() && getsid(0) == getpid() && getpgrp() == getpid());
    FAILS(setsid(), EPERM);
}

// Clocks and loading

BEHAVIOR(deadlines_apply_on_both_clocks) {
    pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
    pthread_mutex_lock(&mutex);
    for (clockid_t clock = CLOCK_REALTIME; clock <= CLOCK_MONOTONIC; clock++) {
        long start = now(clock);
        struct timespec first = at(start + 3 * MS), second = at(start + 6 * MS);
        CHECK(!clock_nanosleep(clock, TIMER_ABSTIME, &first, 0) && now(clock) >= start + 3 * MS);
        CHECK(pthread_cond_clockwait(&condition, &mutex, clock, &second) == ETIMEDOUT && now(clock) >= start + 6 * MS);
    }
}

BEHAVIOR(sleeping_takes_no_cpu_time) {
    long start = now(CLOCK_MONOTONIC), used = now(CLOCK_PROCESS_CPUTIME_ID);
    usleep(50000);
    used = now(CLOCK_PROCESS_CPUTIME_ID) - used;
    CHECK(used > 0 && now(CLOCK_MONOTONIC) - start - used > 10 * MS);
}

BEHAVIOR(invalid_clock_calls_fail) {
    FAILS(clock_gettime(99, &minute), EINVAL);
    FAILS(syscall(SYS_clock_gettime, CLOCK_REALTIME, 8L), EFAULT);
    FAILS(nanosleep(&(struct timespec){0, -1}, 0), EINVAL);
}

BEHAVIOR(a_posix_timer_repeats_its_signal_until_it_is_deleted) {
    timer_t timer;
    siginfo_t info;
    sigset_t set;
    struct itimerspec left, setting = {{0, 5000000}, {0, 5000000}};
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1, .sigev_value.sival_int = 7};
    CHECK(!sigemptyset(&set) && !sigaddset(&set, SIGUSR1) && !sigprocmask(SIG_BLOCK, &set, 0));
    CHECK(!timer_create(CLOCK_MONOTONIC, &event, &timer) && !timer_settime(timer, 0, &setting, 0));
    for (int i = 0; i < 2; i++)
        CHECK(sigwaitinfo(&set, &info) == SIGUSR1 && info.si_code == SI_TIMER && info.si_value.sival_int == 7);
    CHECK(!timer_gettime(timer, &left) && left.it_interval.tv_nsec == 5000000 && !timer_delete(timer));
    FAILS(timer_gettime(timer, &left), EINVAL);
}

BEHAVIOR(there_is_no_terminal) { FAILS(open("/dev/tty", O_WRONLY | O_CREAT, 0), ENXIO); }

BEHAVIOR(the_auxiliary_vector_is_filled) {
    extern char _start[];
    CHECK(getauxval(AT_ENTRY) == (long)_start && getauxval(AT_UID) == getuid() && sysconf(_SC_CLK_TCK) == 100);
    CHECK(strstr((char *)getauxval(AT_EXECFN), "tasks") && !strcmp((char *)getauxval(AT_PLATFORM), "x86_64"));
}

int main(void) { return run_behaviors(); }
