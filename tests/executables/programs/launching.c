// Behaviors of `execve`, of /dev/fd and of shared memory. With arguments, this is the new program of a behavior.
#define _GNU_SOURCE
#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "behaviors.h"

#define WORDS(...) ((char *[]){__VA_ARGS__, 0})
#define ROLE(name) if (!strcmp(words[1], name))

enum { PAGE = 4096, KEPT = 20, CLOSED = 21 };

static char self[PATH_MAX], buffer[1 << 22];
static struct stat status;

static void become(char *role) { CHECK(!execv(self, WORDS("new", role))); }

static char *format(const char *pattern, int number) {
    char *text;
    CHECK(asprintf(&text, pattern, number) > 0);
    return text;
}

static void save(const char *name, const char *data, long size, int mode) {
    unlink(name);
    int file = open(name, O_WRONLY | O_CREAT, mode);
    CHECK(write(file, data, size) == size && !close(file));
}

static void save_script(const char *name, const char *text) { save(name, text, strlen(text), 0700); }
static long read_self(void) { return read(open(self, O_RDONLY), buffer, sizeof buffer); }

static int holds(int file, const char *text) {
    return read(file, buffer, sizeof buffer) == strlen(text) && !memcmp(buffer, text, strlen(text));
}

// Runs a program, and returns whether it prints this text.
static int prints(char **words, const char *text) {
    CHECK(!status_of(CHILD(dup2(ends[1], 1); CHECK(!execv(words[0], words)))));
    return holds(ends[0], text);
}

static int attachments(int segment) {
    struct shmid_ds description;
    return shmctl(segment, IPC_STAT, &description) ? -1 : description.shm_nattch;
}

static void play_role(int count, char **words) {
    struct sigaction action;
    sigset_t set;
    stack_t stack;
    ROLE("exit") _exit(7);
    ROLE("wait") CHECK(read(KEPT, buffer, 1) == 1);
    ROLE("main") CHECK(gettid() == getpid() && getpid() == atoi(getenv("ID")) && !usleep(20000));
    ROLE("detached") CHECK(attachments(atoi(getenv("ID"))) == 1);
    ROLE("unmapped") FAILS(msync((void *)(1L << 32), PAGE, MS_ASYNC), ENOMEM);
    ROLE("words") {
        CHECK(count == 4 && !strcmp(words[0], "other") && !*words[2] && strlen(words[3]) == 100000);
        CHECK(!strcmp(environ[0], "A=\xff") && !environ[1] && !strcmp((char *)getauxval(AT_EXECFN), "./copy"));
        CHECK(!strcmp(basename(self), "copy") && read(open("/proc/self/cmdline", O_RDONLY), buffer, 6) == 6);
        CHECK(!strcmp(buffer, "other"));
    }
    ROLE("descriptors") {
        CHECK(holds(KEPT, "bc"));
        FAILS(fcntl(CLOSED, F_GETFD), EBADF);
    }
    ROLE("signals") {
        CHECK(!sigaction(SIGUSR1, 0, &action) && action.sa_handler == SIG_DFL);
        CHECK(!sigaction(SIGUSR2, 0, &action) && action.sa_handler == SIG_IGN);
        CHECK(!sigpending(&set) && sigismember(&set, SIGTERM) && alarm(0) > 0);
        CHECK(!sigaltstack(0, &stack) && stack.ss_flags == SS_DISABLE);
    }
}

// New programs

BEHAVIOR(a_program_gets_its_arguments_and_variables) {
    save("copy", buffer, read_self(), 0700);
    char *long_word = memset(calloc(100001, 1), 'x', 100000);
    CHECK(!execve("./copy", WORDS("other", "words", "", long_word), WORDS("A=\xff")));
}

BEHAVIOR(the_old_memory_is_gone) {
    CHECK(mmap((void *)(1L << 32), PAGE, PROT_READ, MAP_PRIVATE | MAP_ANON | MAP_FIXED, -1, 0) != MAP_FAILED);
    become("unmapped");
}

BEHAVIOR(only_marked_descriptors_are_closed) {
    save_script("data", "abc");
    CHECK(dup2(open("data", O_RDONLY), KEPT) == KEPT && dup3(KEPT, CLOSED, O_CLOEXEC) == CLOSED);
    CHECK(read(KEPT, buffer, 1) == 1);
    become("descriptors");
}

BEHAVIOR(handlers_are_reset_and_other_signal_state_stays) {
    sigset_t set = {0};
    signal(SIGUSR1, _exit);
    signal(SIGUSR2, SIG_IGN);
    sigaddset(&set, SIGTERM);
    CHECK(!sigprocmask(SIG_BLOCK, &set, 0) && !raise(SIGTERM) && !sigaltstack(&(stack_t){buffer, 0, 1 << 16}, 0));
    alarm(60);
    become("signals");
}

static void *become_main(void *unused) {
    become("main");
    return 0;
}

BEHAVIOR(a_second_thread_becomes_the_only_one) {
    pthread_t thread;
    setenv("ID", format("%d", getpid()), 1);
    CHECK(!pthread_create(&thread, 0, become_main, 0));
    for (;;) usleep(1000);
}

BEHAVIOR(the_parent_of_vfork_continues_while_the_program_runs) {
    static volatile int shared;
    dup2(ends[0], KEPT);
    pid_t child = vfork();
    if (!child) {
        shared = 1;
        become("wait");
    }
    CHECK(shared && write(ends[1], "x", 1) == 1 && !status_of(child));
}

BEHAVIOR(posix_spawn_reports_the_status_or_the_error) {
    pid_t child;
    CHECK(!posix_spawn(&child, self, 0, 0, WORDS("new", "exit"), environ) && status_of(child) == 7 << 8);
    CHECK(posix_spawn(&child, "absent", 0, 0, WORDS("absent"), environ) == ENOENT);
    CHECK(system("exit 3") == 3 << 8 && holds(fileno(popen("echo a | tr a b", "r")), "b\n"));
}

BEHAVIOR(a_program_can_be_named_by_a_descriptor) {
    char **words = WORDS("new", "exit");
    long size = read_self();
    int memory = memfd_create("program", MFD_CLOEXEC);
    save("copy", buffer, size, 0700);
    CHECK(write(memory, buffer, size) == size && status_of(CHILD(fexecve(memory, words, environ))) == 7 << 8);
    CHECK(status_of(CHILD(syscall(SYS_execveat, open(".", O_PATH), "copy", words, 0, 0))) == 7 << 8);
    CHECK(status_of(CHILD(execv("/proc/self/exe", words))) == 7 << 8);
    CHECK(!symlink("copy", "link"));
    FAILS(syscall(SYS_execveat, AT_FDCWD, "link", words, 0, AT_SYMLINK_NOFOLLOW), ELOOP);
    FAILS(syscall(SYS_execveat, AT_FDCWD, "copy", words, 0, 1), EINVAL);
    FAILS(syscall(SYS_execveat, 99, "", words, 0, AT_EMPTY_PATH), EBADF);
}

BEHAVIOR(a_call_that_fails_changes_nothing) {
    char **words = WORDS("new", "exit");
    int marked = open(".", O_RDONLY | O_CLOEXEC);
    long size = read_self();
    FAILS(execv("absent", words), ENOENT);
    FAILS(execv("", words), ENOENT);
    FAILS(execv(".", words), EACCES);
    save("file", buffer, size, 0600);
    FAILS(execv("file", words), EACCES);
    FAILS(execv("file/below", words), ENOTDIR);
    save("file", buffer, 30, 0700);
    FAILS(execv("file", words), ENOEXEC);
    ((Elf64_Ehdr *)buffer)->e_machine = EM_VAX;  // no emulator is registered for it
    save("file", buffer, size, 0700);
    FAILS(execv("file", words), ENOEXEC);
    save_script("file", "exit 7\n");
    FAILS(execv("file", words), ENOEXEC);
    FAILS(syscall(SYS_execve, self, 8L, 0), EFAULT);
    FAILS(execv(self, WORDS("new", memset(buffer, 'x', 1 << 17))), E2BIG);
    if (getauxval(AT_BASE)) {
        memcpy(memmem(buffer, read_self(), "/ld-", 4), "/no-", 4);
        save("file", buffer, size, 0700);
        FAILS(execv("file", words), ENOENT);
    }
    CHECK(!close(marked));
}

// Scripts

BEHAVIOR(an_interpreter_gets_one_argument_and_the_path) {
    save_script("inner", "#! /bin/echo  a  b \nignored\n");
    save_script("outer", "#!./inner");
    CHECK(prints(WORDS("inner", "c"), "a  b inner c\n") && prints(WORDS("./outer", "d"), "a  b ./inner ./outer d\n"));
}

BEHAVIOR(an_invalid_script_fails) {
    save_script("script", "#!/bin/sh\r\n");
    FAILS(execv("script", WORDS("script")), ENOENT);
    save_script("script", "#!\n");
    FAILS(execv("script", WORDS("script")), ENOEXEC);
    save_script("script", "#!script\n");
    FAILS(execv("script", WORDS("script")), ELOOP);
}

BEHAVIOR(a_script_is_read_through_its_descriptor) {
    save_script("script", "#!/bin/sh\nexit 5\n");
    FAILS(fexecve(open("script", O_RDONLY | O_CLOEXEC), WORDS("script"), environ), ENOENT);
    CHECK(status_of(CHILD(fexecve(open("script", O_RDONLY), WORDS("script"), environ))) == 5 << 8);
}

// Descriptors by name

BEHAVIOR(a_pipe_can_be_opened_by_name) {
    CHECK(!status_of(CHILD(dup2(ends[1], 1); CHECK(write(open("/dev/stdout", O_WRONLY), "a", 1) == 1))));
    CHECK(dup2(ends[0], 0) == 0 && holds(open("/dev/stdin", O_RDONLY), "a"));
    CHECK(!stat(format("/dev/fd/%d", ends[0]), &status) && S_ISFIFO(status.st_mode));
    CHECK(!lstat("/dev/stdin", &status) && S_ISLNK(status.st_mode) && !access("/dev/stdin", R_OK));
    FAILS(open("/dev/fd/99", O_RDONLY), ENOENT);
    FAILS(open(format("/dev/fd/%d", socket(AF_UNIX, SOCK_STREAM, 0)), O_RDONLY), ENXIO);
}

BEHAVIOR(a_file_that_is_opened_again_has_its_own_position) {
    save_script("data", "abc");
    int file = open("data", O_RDONLY);
    char *name = format("/dev/fd/%d", file);
    CHECK(holds(file, "abc") && holds(open(name, O_RDONLY), "abc"));
    CHECK(holds(open(format("/proc/self/fd/%d/data", open(".", O_RDONLY)), O_RDONLY), "abc"));
    CHECK(unlink(name) == -1 && !unlink("data") && holds(open(name, O_RDONLY), "abc"));
}

// Shared memory

BEHAVIOR(attachments_follow_fork_exec_and_exit) {
    int segment = shmget(IPC_PRIVATE, 2 * PAGE, 0600);
    CHECK(attachments(segment) == 0);
    char *first = shmat(segment, 0, 0);
    CHECK(!shmctl(segment, IPC_RMID, 0) && attachments(segment) == 1);
    CHECK(!status_of(CHILD(CHECK(attachments(segment) == 2); *first = 'x')) && attachments(segment) == 1);
    setenv("ID", format("%d", segment), 1);
    CHECK(!status_of(CHILD(become("detached"))));
    char *second = shmat(segment, 0, SHM_RDONLY);
    CHECK(*second == 'x' && attachments(segment) == 2);
    FAILS((long)shmat(segment, second, 0), EINVAL);
    FAILS(shmdt(second + PAGE), EINVAL);
    CHECK(!munmap(first, 2 * PAGE) && attachments(segment) == 1 && !shmdt(second));
    FAILS(attachments(segment), EINVAL);
}

BEHAVIOR(a_key_names_one_segment) {
    struct shmid_ds description;
    key_t key = 0x75700000 + getpid();
    FAILS(shmget(key, 100, 0), ENOENT);
    FAILS(shmget(key, 0, IPC_CREAT), EINVAL);
    int segment = shmget(key, 100, IPC_CREAT | IPC_EXCL | 0640);
    FAILS(shmget(key, 100, IPC_CREAT | IPC_EXCL), EEXIST);
    FAILS(shmget(key, 101, 0), EINVAL);
    CHECK(shmget(key, 0, 0) == segment && !shmctl(segment, IPC_STAT, &description) && !shmctl(segment, IPC_RMID, 0));
    CHECK(description.shm_segsz == 100 && description.shm_cpid == getpid());
    CHECK(description.shm_perm.mode == 0640 && description.shm_perm.uid == getuid());
    FAILS(shmget(key, 0, 0), ENOENT);
}

BEHAVIOR(a_named_semaphore_wakes_another_process) {
    char *name = format("/upheld-test-%d", getpid());
    sem_t *semaphore = sem_open(name, O_CREAT | O_EXCL, 0600, 0);
    CHECK(semaphore != SEM_FAILED && sem_open(name, 0) == semaphore && !sem_unlink(name));
    pid_t child = CHILD(usleep(2000); sem_post(semaphore));
    CHECK(!sem_wait(semaphore) && !status_of(child) && sem_open(name, 0) == SEM_FAILED);
}

BEHAVIOR(shared_files_are_on_a_file_system_of_their_own) {
    char *path = format("/dev/shm/upheld-test-%d", getpid());
    int file = open(path, O_RDWR | O_CREAT | O_EXCL, 0600);
    CHECK(!posix_fallocate(file, 0, PAGE) && !fsync(file) && !flock(file, LOCK_SH));
    FAILS(flock(open(path, O_RDONLY), LOCK_EX | LOCK_NB), EWOULDBLOCK);
    char *map = mmap(0, PAGE, PROT_READ, MAP_SHARED, file, 0);
    CHECK(write(file, "x", 1) == 1 && *map == 'x');
    FAILS(rename(path, "moved"), EXDEV);
    FAILS(link(path, "moved"), EXDEV);
    CHECK(!unlink(path));
}

int main(int count, char **words) {
    CHECK(readlink("/proc/self/exe", self, sizeof self) > 0);
    if (count == 1) return run_behaviors();
    play_role(count, words);
    return 0;
}
