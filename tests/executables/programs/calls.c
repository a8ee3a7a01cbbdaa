// Behaviors of files, sockets, maps and polling. `calls NAME [ARGUMENT]` runs one, and prints "ok" or the failed check.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/aio_abi.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#define CHECK(condition) check(!!(condition), __LINE__, #condition)
#define FAILS(call, error) check((long)(call) == -1 && errno == (error), __LINE__, #call)
#define IN_CHILD for (int is_child = !fork(); is_child; _exit(0))

enum { PAGE = 4096, MS = 1000000, WRITABLE = PROT_READ | PROT_WRITE };

static char buffer[1 << 21];
static const char *argument;
static int file, near, far;  // the file "a" with "abcdef", and two connected sockets
static struct stat status;
static volatile int signals;

static void check(int holds, int line, const char *text) {
    if (holds) return;
    dprintf(1, "line %d: %s (%m)\n", line, text);
    _exit(1);
}

static void join(void) {
    int result;
    CHECK(wait(&result) > 0 && result == 0);
}

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 * MS + time.tv_nsec;
}

static void write_slowly(const char *text) {
    IN_CHILD {
        for (; *text; text++) {
            usleep(2000);
            CHECK(write(far, text, 1) == 1);
        }
    }
}

static int lock(int command, short kind, long start, long length) {
    return fcntl(file, command, &(struct flock){.l_type = kind, .l_start = start, .l_len = length});
}

static void count_signal(int number) { signals++; }

// Behaviors that Linux and a simulated machine share.

void linux_select(void) {
    fd_set set = {0};
    struct timeval timeout = {0, 5000};
    long start = now();
    FD_SET(near, &set);
    CHECK(syscall(SYS_select, near + 1, &set, 0, 0, &timeout) == 0);
    CHECK(now() - start >= 5 * MS && !FD_ISSET(near, &set) && !timeout.tv_usec);
    write_slowly("x");
    FD_SET(near, &set);
    FD_SET(far, &set);
    CHECK(select(far + 1, &set, 0, 0, 0) == 1 && FD_ISSET(near, &set) && !FD_ISSET(far, &set));
    close(near);
    FAILS(select(far + 1, &set, 0, 0, 0), EBADF);
}

void linux_poll(void) {
    struct pollfd all[] = {{near, POLLIN, -1}, {-1, POLLIN}, {99, 0}, {file, POLLIN}, {far, POLLWRNORM}};
    CHECK(poll(all, 2, 2) == 0 && !all[0].revents);
    CHECK(poll(all, 5, -1) == 3 && all[2].revents == POLLNVAL && all[4].revents == POLLWRNORM);
    write_slowly("x");
    CHECK(poll(all, 1, -1) == 1 && all[0].revents == POLLIN);
}

void linux_epoll(void) {
    int epoll = epoll_create(1), counter = eventfd(0, 0);
    struct epoll_event found, event = {EPOLLIN | EPOLLET, {.u64 = -2}};
    FAILS(epoll_ctl(epoll, EPOLL_CTL_ADD, epoll, &event), EINVAL);
    FAILS(epoll_ctl(epoll, EPOLL_CTL_MOD, counter, &event), ENOENT);
    FAILS(epoll_wait(near, &found, 1, 0), EINVAL);
    CHECK(!epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &event));
    FAILS(epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &event), EEXIST);
    for (int edge = 0; edge < 2; edge++) {
        eventfd_write(counter, 1);
        CHECK(epoll_wait(epoll, &found, 1, -1) == 1 && found.events == EPOLLIN && found.data.u64 == -2);
        CHECK(epoll_wait(epoll, &found, 1, 1) == 0);
    }
}

void linux_masks_of_waits(void) {
    sigset_t none = {0}, blocked = {0};
    sigaddset(&blocked, SIGUSR1);
    sigprocmask(SIG_BLOCK, &blocked, 0);
    signal(SIGUSR1, count_signal);
    raise(SIGUSR1);
    FAILS(ppoll(0, 0, 0, &none), EINTR);
    raise(SIGUSR1);
    FAILS(pselect(0, 0, 0, 0, 0, &none), EINTR);
    raise(SIGUSR1);
    FAILS(epoll_pwait(epoll_create1(0), (void *)buffer, 1, -1, &none), EINTR);
    raise(SIGUSR1);
    CHECK(poll(0, 0, 1) == 0 && signals == 3);
}

void linux_timerfd(void) {
    int timer = timerfd_create(CLOCK_REALTIME, 0);
    long count, start = now();
    struct itimerspec old, once = {0};
    CHECK(!timerfd_settime(timer, 0, &(struct itimerspec){{0, MS}, {0, 3 * MS}}, 0));
    CHECK(read(timer, &count, 8) == 8 && now() - start >= 3 * MS);
    usleep(5000);
    CHECK(read(timer, &count, 8) == 8 && count >= 5);
    clock_gettime(CLOCK_REALTIME, &once.it_value);
    CHECK(!timerfd_settime(timer, TFD_TIMER_ABSTIME, &once, &old) && old.it_interval.tv_nsec == MS);
    CHECK(read(timer, &count, 8) == 8 && count == 1);
    CHECK(poll(&(struct pollfd){timer, POLLIN}, 1, 3) == 0);
}

void linux_socket_timeouts(void) {
    struct timeval brief = {0, 5000}, ample = {600};
    setsockopt(near, SOL_SOCKET, SO_RCVTIMEO, &brief, sizeof brief);
    setsockopt(near, SOL_SOCKET, SO_SNDTIMEO, &brief, sizeof brief);
    FAILS(read(near, buffer, 1), EAGAIN);
    CHECK(write(far, "x", 1) == 1 && recv(near, buffer, 2, MSG_WAITALL) == 1);
    long sent = write(near, buffer, sizeof buffer);
    CHECK(0 < sent && sent < sizeof buffer);
    FAILS(send(near, buffer, sizeof buffer, 0), EAGAIN);
    setsockopt(near, SOL_SOCKET, SO_RCVTIMEO, &ample, sizeof ample);
    write_slowly("y");
    CHECK(read(near, buffer, 9) == 1 && *buffer == 'y');
}

void linux_interrupted_write_is_short(void) {
    signal(SIGUSR1, count_signal);
    IN_CHILD {
        CHECK(read(far, buffer, 1) == 1);
        kill(getppid(), SIGUSR1);
    }
    long sent = write(near, buffer, sizeof buffer);
    CHECK(0 < sent && sent < sizeof buffer && signals == 1);
}

static void *read_near(void *unused) { return (void *)read(near, buffer, 9); }

// Starts a thread that waits in `read`, and returns it.
static pthread_t start_reader(void) {
    pthread_t reader;
    CHECK(!pthread_create(&reader, 0, read_near, 0));
    usleep(200000);
    return reader;
}

void linux_a_waiting_call_ignores_the_reuse_of_its_descriptor(void) {
    int pair[2];
    void *size;
    pthread_t reader = start_reader();
    CHECK(!shutdown(near, SHUT_RDWR) && !close(near));
    CHECK(!socketpair(AF_UNIX, SOCK_STREAM, 0, pair) && pair[0] == near && write(pair[1], "new", 3) == 3);
    CHECK(!pthread_join(reader, &size) && size == 0);
    CHECK(read(near, buffer, 9) == 3);
}

void linux_a_waiting_call_keeps_its_file_open(void) {
    void *size;
    pthread_t reader = start_reader();
    CHECK(!close(near) && send(far, "x", 1, MSG_NOSIGNAL) == 1);
    CHECK(!pthread_join(reader, &size) && size == (void *)1);
    CHECK(read(far, buffer, 1) == 0);

    int pair[2];
    CHECK(!socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    near = pair[0];
    IN_CHILD start_reader();  // its end must release the file too
    CHECK(!close(near) && read(pair[1], buffer, 1) == 0);
    join();
}

void linux_waitall(void) {
    struct iovec parts[] = {{buffer + 2, 2}, {buffer, 2}};
    CHECK(read(near, buffer, 0) == 0);
    write_slowly("abcdef");
    close(far);
    CHECK(recvmsg(near, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_WAITALL) == 4);
    CHECK(recv(near, buffer + 4, 9, MSG_WAITALL) == 2 && !strcmp(buffer, "cdabef"));
}

void linux_batches_of_datagrams(void) {
    int pair[2];
    struct iovec parts[] = {{buffer, 1}, {buffer, 2}, {buffer, 3}};
    struct mmsghdr batch[3];
    for (int i = 0; i < 3; i++) batch[i] = (struct mmsghdr){{.msg_iov = parts + i, .msg_iovlen = 1}};
    socketpair(AF_UNIX, SOCK_DGRAM, 0, pair);
    CHECK(sendmmsg(pair[0], batch + 1, 2, 0) == 2);
    CHECK(recvmmsg(pair[1], batch, 3, MSG_WAITFORONE | MSG_TRUNC, 0) == 2);
    CHECK(batch[0].msg_len == 2 && batch[1].msg_len == 3);
}

static union {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(2 * sizeof(int))];
} control;
static int *const passed = (int *)CMSG_DATA(&control.header);

// Sends "cd" with a file and the only writer of a new pipe, and returns its reader.
static int send_files(void) {
    int pair[2];
    CHECK(!pipe2(pair, O_NONBLOCK));
    control.header = (struct cmsghdr){CMSG_LEN(2 * sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
    passed[0] = file;
    passed[1] = pair[1];
    struct msghdr message = {0, 0, &(struct iovec){"cd", 2}, 1, &control, sizeof control};
    CHECK(sendmsg(near, &message, 0) == 2 && !close(pair[1]));
    FAILS(read(pair[0], buffer, 1), EAGAIN);
    return pair[0];
}

void linux_passed_descriptors(void) {
    CHECK(write(near, "ab", 2) == 2);
    int reader = send_files();
    CHECK(write(near, "ef", 2) == 2 && read(far, buffer, 1) == 1);
    struct msghdr message = {0, 0, &(struct iovec){buffer, 9}, 1, &control, sizeof control};
    CHECK(recvmsg(far, &message, MSG_CMSG_CLOEXEC) == 3 && message.msg_controllen == sizeof control);
    CHECK(passed[0] != file && pread(passed[0], buffer, 9, 0) == 6 && fcntl(passed[0], F_GETFD) == FD_CLOEXEC);
    CHECK(!close(passed[1]) && read(reader, buffer, 1) == 0);
    CHECK(recvmsg(far, &message, 0) == 2 && !message.msg_controllen);
}

void linux_passed_descriptors_that_are_not_received(void) {
    int reader = send_files();
    struct msghdr message = {0, 0, &(struct iovec){buffer, 9}, 1, &control, CMSG_LEN(sizeof(int))};
    CHECK(recvmsg(far, &message, 0) == 2 && message.msg_flags == MSG_CTRUNC && read(reader, buffer, 1) == 0);
    reader = send_files();
    CHECK(read(far, buffer, 1) == 1 && read(reader, buffer, 1) == 0);
    reader = send_files();
    CHECK(!close(far) && read(reader, buffer, 1) == 0);
}

void linux_socket_options(void) {
    int tcp = socket(AF_INET, SOCK_STREAM, 0), value[2] = {1};
    socklen_t size = sizeof value;
    CHECK(!setsockopt(tcp, IPPROTO_TCP, TCP_NODELAY, value, 4));
    FAILS(setsockopt(tcp, IPPROTO_TCP, 999, value, 4), ENOPROTOOPT);
    FAILS(setsockopt(tcp, SOL_SOCKET, SO_RCVTIMEO, value, 4), EINVAL);
    CHECK(!getsockopt(tcp, SOL_SOCKET, SO_REUSEADDR, value, &size) && size == 4 && !*value);
    CHECK(!getsockopt(tcp, IPPROTO_TCP, TCP_INFO, buffer, &size) && *buffer == TCP_CLOSE);
    FAILS(socket(AF_INET, SOCK_STREAM, IPPROTO_UDP), EPROTONOSUPPORT);
}

void linux_sendfile(void) {
    off_t offset = 4;
    CHECK(sendfile(far, file, &offset, 9) == 2 && offset == 6);
    CHECK(sendfile(far, file, 0, 1) == 1 && lseek(file, 0, SEEK_CUR) == 1);
    CHECK(recv(near, buffer, 3, MSG_WAITALL) == 3 && !strcmp(buffer, "efa"));
    CHECK(sendfile(creat("b", 0600), file, 0, 9) == 5);
    CHECK(!ftruncate(file, 6 + sizeof buffer));
    IN_CHILD CHECK(sendfile(far, file, &offset, sizeof buffer) == sizeof buffer && offset == 6 + sizeof buffer);
    CHECK(recv(near, buffer, sizeof buffer, MSG_WAITALL) == sizeof buffer);
    join();
}

void linux_descriptor_flags(void) {
    CHECK(dup3(file, 20, O_CLOEXEC) == 20 && fcntl(20, F_GETFD) == FD_CLOEXEC && fcntl(file, F_GETFD) == 0);
    FAILS(dup3(file, file, 0), EINVAL);
    FAILS(dup2(file, -1), EBADF);
    CHECK(!syscall(SYS_close_range, 20, ~0u, 0));
    FAILS(close(20), EBADF);
    CHECK((fcntl(open("a", O_WRONLY | O_DSYNC), F_GETFL) & (O_SYNC | O_NOFOLLOW)) == O_DSYNC);
    CHECK(!ioctl(near, FIONBIO, &(int){1}));
    FAILS(read(near, buffer, 1), EAGAIN);
    CHECK(!syscall(SYS_close, 1L << 40 | file));  // only the lower half of the register counts
}

void linux_low_maps(void) {
    for (int i = 0; i < 20; i++) {  // more in all than the range holds
        char *map = mmap(0, 1 << 27, WRITABLE, MAP_PRIVATE | MAP_ANON | MAP_32BIT, -1, 0);
        CHECK(map != MAP_FAILED && (long)map + (1 << 27) <= 1L << 31 && !*map);
        if (i) munmap(map, 1 << 27);
    }
}

// Submits a request of asynchronous I/O, waits for its eventfd, and returns its result.
static long submit(int descriptor, int command, int flags, void *data, long size, long offset) {
    struct iocb request = {
        .aio_data = 7, .aio_fildes = descriptor, .aio_lio_opcode = command, .aio_rw_flags = flags, .aio_buf = (long)data,
        .aio_nbytes = size, .aio_offset = offset, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = eventfd(0, 0),
    };
    aio_context_t context = 0;
    struct io_event event;
    eventfd_t count;
    CHECK(!syscall(SYS_io_setup, 1, &context));
    if (syscall(SYS_io_submit, context, 1L, &(struct iocb *){&request}) != 1) return -1;
    CHECK(!eventfd_read(request.aio_resfd, &count) && count == 1);
    CHECK(syscall(SYS_io_getevents, context, 1L, 1L, &event, NULL) == 1 && event.data == 7 && event.obj == (long)&request);
    CHECK(!syscall(SYS_io_getevents, context, 1L, 1L, &event, &(struct timespec){0, MS}));
    CHECK(!syscall(SYS_io_destroy, context));
    FAILS(syscall(SYS_io_destroy, context), EINVAL);
    return event.res;
}

void linux_asynchronous_io(void) {
    CHECK(submit(file, IOCB_CMD_PWRITEV, RWF_DSYNC, &(struct iovec){"xy", 2}, 1, 2) == 2);
    CHECK(submit(file, IOCB_CMD_FSYNC, 0, 0, 0, 0) == 0);
    CHECK(submit(file, IOCB_CMD_PREAD, 0, buffer, 9, 1) == 5 && !strcmp(buffer, "bxyef"));
    FAILS(submit(open("a", O_RDONLY), IOCB_CMD_PWRITE, 0, "x", 1, 0), EBADF);
    FAILS(submit(file, 99, 0, 0, 0, 0), EINVAL);
}

static void *wait_for_event(void *context) {
    FAILS(syscall(SYS_io_getevents, context, 1L, 1L, buffer, NULL), EINVAL);
    return 0;
}

void linux_destroying_a_context_ends_its_waits(void) {
    aio_context_t context = 0;
    pthread_t waiter;
    CHECK(!syscall(SYS_io_setup, 1, &context) && !pthread_create(&waiter, 0, wait_for_event, (void *)context));
    usleep(50000);
    CHECK(!syscall(SYS_io_destroy, context) && !pthread_join(waiter, 0));
}

void linux_write_with_flags(void) {
    struct iovec parts[] = {{"x", 1}, {"y", 1}};
    CHECK(pwritev2(file, parts, 2, 3, RWF_DSYNC) == 2 && lseek(file, 0, SEEK_CUR) == 0);
    CHECK(pwritev2(file, parts, 2, -1, RWF_SYNC) == 2 && lseek(file, 0, SEEK_CUR) == 2);
    CHECK(pread(file, buffer, 9, 0) == 6 && !strcmp(buffer, "xycxyf"));
    CHECK(pwritev2(far, parts, 2, -1, RWF_DSYNC) == 2 && read(near, buffer, 9) == 2);
    FAILS(pwritev2(far, parts, 2, 0, RWF_DSYNC), ESPIPE);
    FAILS(pwritev2(file, parts, 2, -2, RWF_DSYNC), EINVAL);
    FAILS(pwritev2(file, parts, 2, 0, 1 << 30), EOPNOTSUPP);
    FAILS(pwritev2(open("a", O_RDONLY), parts, 2, 0, RWF_DSYNC), EBADF);
}

void linux_record_locks_after_fork(void) {
    CHECK(!lock(F_SETLK, F_WRLCK, 0, 5) && !lock(F_SETLK, F_WRLCK, 5, 5) && !lock(F_SETLK, F_UNLCK, 2, 1));
    CHECK(!fsync(file));
    IN_CHILD {
        struct flock found = {.l_type = F_RDLCK, .l_start = 2};
        CHECK(!fcntl(file, F_GETLK, &found) && found.l_pid == getppid() && found.l_start == 3 && found.l_len == 7);
        CHECK(!lock(F_SETLK, F_WRLCK, 2, 1));
        FAILS(lock(F_SETLK, F_RDLCK, 0, 1), EAGAIN);
        CHECK(write(far, "x", 1) == 1 && !lock(F_SETLKW, F_WRLCK, 0, 0));
    }
    CHECK(read(near, buffer, 1) == 1);
    close(open("a", O_RDONLY));  // this releases all locks of the process
    join();
    CHECK(!lock(F_SETLK, F_WRLCK, 0, 0));
}

void linux_state_after_fork(void) {
    struct rlimit limit = {77, 77};
    umask(022);
    CHECK(!flock(file, LOCK_EX) && !mkdir("d", 0700));
    IN_CHILD {
        CHECK(!flock(file, LOCK_EX | LOCK_NB) && lseek(file, 2, SEEK_SET) == 2 && !close(file));
        CHECK(!chdir("d") && umask(0) == 022 && !setrlimit(RLIMIT_NOFILE, &limit) && getdtablesize() == 77);
    }
    join();
    CHECK(lseek(file, 0, SEEK_CUR) == 2 && !access("a", F_OK) && umask(0) == 022 && getdtablesize() != 77);
}

void machine_cannot_punch_holes(void) {
    char *shared = mmap(0, PAGE, WRITABLE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    FAILS(madvise(shared, PAGE, MADV_REMOVE), EOPNOTSUPP);
}

void linux_maps_after_fork(void) {
    char *shared = mmap(0, PAGE, WRITABLE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    char *wiped = mmap(0, PAGE, WRITABLE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    *wiped = 1;
    CHECK(!madvise(wiped, PAGE, MADV_WIPEONFORK));
    FAILS(madvise(wiped, PAGE, -1), EINVAL);
    IN_CHILD *shared = 7 + *wiped;
    join();
    CHECK(*shared == 7);
}

void linux_brk(void) {
    char *start = sbrk(2 * PAGE);
    start[PAGE] = 1;
    IN_CHILD CHECK(!brk(start) && sbrk(3 * PAGE) == start && !start[PAGE]);
    join();
    CHECK((char *)syscall(SYS_brk, 0) == start + 2 * PAGE && start[PAGE]);
}

void linux_mremap(void) {
    char *map = mmap(0, PAGE, WRITABLE, MAP_SHARED, file, 0);
    CHECK(mmap(map, PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != map);
    CHECK(!fallocate(file, 0, 0, 9 * PAGE));
    map = mremap(map, PAGE, 9 * PAGE, MREMAP_MAYMOVE);
    map[8 * PAGE] = *map;
    CHECK(pread(file, buffer, 1, 8 * PAGE) == 1 && *buffer == 'a');
    CHECK(mremap(map, 9 * PAGE, PAGE, MREMAP_MAYMOVE) == map);
    FAILS(msync(map + PAGE, PAGE, MS_SYNC), ENOMEM);
    FAILS(mmap(0, 1L << 60, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), ENOMEM);
}

void linux_times_of_a_removed_file(void) {
    int removed = open("removed", O_RDWR | O_CREAT, 0600);
    CHECK(!unlink("removed") && !futimens(removed, (struct timespec[]){{5}, {7}}));
    CHECK(!fstat(removed, &status) && status.st_mtim.tv_sec == 7);
}

void linux_file_status(void) {
    struct statx extended;
    struct statvfs disk = {.f_flag = ST_RDONLY};
    CHECK(pwritev(file, &(struct iovec){"xy", 2}, 1, 6) == 2 && !sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE));
    CHECK(preadv(file, &(struct iovec){buffer, 9}, 1, 5) == 3 && !strcmp(buffer, "fxy"));
    CHECK(!futimens(file, (struct timespec[]){{5}, {7}}) && !fstat(file, &status));
    CHECK(!statx(file, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &extended));
    CHECK(extended.stx_size == 8 && extended.stx_mtime.tv_sec == 7 && extended.stx_ino == status.st_ino);
    CHECK(extended.stx_mode == status.st_mode && extended.stx_dev_minor % 256 == status.st_dev % 256);
    CHECK(!fstatvfs(file, &disk) && !(disk.f_flag & ST_RDONLY));
    FAILS(unlinkat(AT_FDCWD, "a", 1), EINVAL);
}

void linux_older_calls(void) {
    struct dirent **entries;
    CHECK(!link("a", "b") && !symlink("b", "c") && !chmod("c", 0400) && !chown("a", -1, -1));
    CHECK(!syscall(SYS_utimes, "a", (struct timeval[]){{5}, {7}}));
    CHECK(!syscall(SYS_stat, "c", &status) && status.st_mode == (S_IFREG | 0400) && status.st_mtime == 7);
    CHECK(scandir(".", &entries, 0, alphasort) == 5 && !strcmp(entries[1]->d_name, ".."));
}

void linux_own_program_and_stack(void) {
    pthread_attr_t attributes;
    void *stack;
    size_t size;
    CHECK(realpath("/proc/self/exe", buffer) && strstr(buffer, "/calls"));
    CHECK(read(open("/proc/self/exe", O_RDONLY), buffer, 4) == 4 && !memcmp(buffer, "\177ELF", 4));
    CHECK(!pthread_getattr_np(pthread_self(), &attributes) && !pthread_attr_getstack(&attributes, &stack, &size));
    CHECK(stack < (void *)&size && (void *)&size < stack + size);
}

void linux_own_descriptors(void) {
    struct dirent **entries;
    dup2(file, 99);
    int count = scandir("/proc/self/fd", &entries, 0, alphasort);
    CHECK(count > 0 && !strcmp(entries[count - 1]->d_name, "99"));
    CHECK(readlink("/proc/self/fd/99", buffer, PAGE) > 0 && !strcmp(buffer, realpath("a", 0)));
}

// Behaviors of a simulated machine.

static int is_address(void *address, const char *text) {
    return ((struct sockaddr_in *)address)->sin_addr.s_addr == inet_addr(text);
}

void machine_names_of_nodes(void) {
    struct addrinfo *found;
    CHECK(!getaddrinfo("n1", "80", 0, &found) && is_address(found->ai_addr, argument));
    CHECK(!getnameinfo(found->ai_addr, found->ai_addrlen, buffer, 99, 0, 0, 0) && !strcmp(buffer, "n1"));
    CHECK(getaddrinfo("n9", 0, 0, &found) == EAI_NONAME);
}

void machine_interfaces(void) {
    struct ifaddrs *last;
    struct ifreq entries[3];
    struct ifconf list = {sizeof entries, {.ifcu_req = entries}};
    CHECK(!getifaddrs(&last));
    while (last->ifa_next) last = last->ifa_next;
    CHECK(is_address(last->ifa_addr, argument) && if_nametoindex(last->ifa_name) == 2);
    CHECK(!ioctl(near, SIOCGIFCONF, &list) && list.ifc_len == 2 * sizeof *entries);
    CHECK(!ioctl(near, SIOCGIFNETMASK, entries + 1) && is_address(&entries[1].ifr_addr, "255.255.0.0"));
    FAILS(ioctl(near, SIOCETHTOOL, entries + 1), EOPNOTSUPP);
}

void machine_system_information(void) {
    CHECK(!strcmp(getpwuid(getuid())->pw_dir, getenv("HOME")));
    CHECK(sysconf(_SC_NPROCESSORS_ONLN) == 4 && sysconf(_SC_PHYS_PAGES) == (8L << 30) / PAGE);
    FAILS(access("/etc/os-release", F_OK), ENOENT);
    FAILS(access("/proc/uptime", F_OK), ENOENT);
    FAILS(setuid(getuid() + 1), EPERM);
}

void machine_absent_features(void) {
    FAILS(inotify_init1(0), ENOSYS);
    FAILS(fsetxattr(file, "user.a", "", 0, 0), EOPNOTSUPP);
    FAILS(fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 1), EOPNOTSUPP);
    FAILS(fcntl(file, F_SETLEASE, F_WRLCK), EINVAL);
    FAILS(setsockopt(near, SOL_SOCKET, SO_TIMESTAMP, &(int){1}, 4), ENOPROTOOPT);
}

// Steps whose effects the tests check.

void sync_parts_of_a_file(void) {
    int data = open("data", O_RDWR | O_CREAT, 0600);
    if (read(data, buffer, 4 * PAGE)) {
        dprintf(1, "%d %d %d %d\n", buffer[0], buffer[PAGE], buffer[2 * PAGE], buffer[3 * PAGE]);
        return;
    }
    CHECK(!ftruncate(data, 4 * PAGE) && !fsync(data));
    char *map = mmap(0, 3 * PAGE, WRITABLE, MAP_SHARED, data, 0);
    memset(map, 1, 3 * PAGE);
    IN_CHILD munmap(map, 3 * PAGE);
    join();
    CHECK(!munmap(map, PAGE) && !msync(map + PAGE, PAGE, MS_SYNC));
    CHECK(pwrite(open("data", O_WRONLY | O_DSYNC), "\1", 1, 3 * PAGE) == 1);
    pause();
}

void sync_parts_asynchronously(void) {
    if (!access("data", F_OK)) return sync_parts_of_a_file();  // it prints what is left
    int data = open("data", O_RDWR | O_CREAT, 0600);
    CHECK(!ftruncate(data, 4 * PAGE) && !submit(data, IOCB_CMD_FSYNC, 0, 0, 0, 0));
    submit(data, IOCB_CMD_PWRITE, 0, "\1", 1, 0);
    submit(data, IOCB_CMD_PWRITE, RWF_DSYNC, "\1", 1, PAGE);
    submit(open("data", O_WRONLY | O_DSYNC), IOCB_CMD_PWRITE, 0, "\1", 1, 3 * PAGE);
    pause();
}

void sync_an_append_with_an_offset(void) {
    if (!access("data", F_OK)) return sync_parts_of_a_file();  // it prints what is left
    int data = open("data", O_WRONLY | O_CREAT | O_APPEND | O_DSYNC, 0600);
    buffer[PAGE] = 1;
    CHECK(write(data, buffer, 3 * PAGE) == 3 * PAGE);
    CHECK(pwrite(data, "\1", 1, 0) == 1);  // Linux ignores the offset
    pause();
}

void sync_parts_with_flags(void) {
    if (!access("data", F_OK)) return sync_parts_of_a_file();  // it prints what is left
    int data = open("data", O_RDWR | O_CREAT, 0600);
    struct iovec one = {"\1", 1};
    CHECK(!ftruncate(data, 4 * PAGE) && !fsync(data));
    CHECK(pwritev2(data, &one, 1, 0, 0) == 1 && pwritev2(data, &one, 1, PAGE, RWF_DSYNC) == 1);
    CHECK(lseek(data, 3 * PAGE, SEEK_SET) > 0 && pwritev2(data, &one, 1, -1, RWF_SYNC) == 1);
    pause();
}

void print_linker_cache(void) {
    int cache = open("/etc/ld.so.cache", O_RDONLY);
    CHECK(!fstat(cache, &status) && read(cache, buffer, 5) == 5);
    dprintf(1, "%ld %s\n", status.st_size, buffer);
}

void print_folder_mode(void) {
    CHECK(!stat(".", &status));
    dprintf(1, "%o\n", status.st_mode & 0777);
    pause();
}

void dial_port(void) {
    struct sockaddr_in target = {AF_INET, htons(atoi(argument)), {htonl(INADDR_LOOPBACK)}};
    IN_CHILD FAILS(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&target, sizeof target), ECONNREFUSED);
    join();
}

void send_to_port(void) {
    struct sockaddr_in target = {AF_INET, htons(atoi(argument)), {htonl(INADDR_LOOPBACK)}};
    CHECK(sendto(socket(AF_INET, SOCK_DGRAM, 0), "x", 1, 0, (void *)&target, sizeof target) == 1);
}

void dial_path(void) {
    struct sockaddr_un target = {AF_UNIX};
    strcpy(target.sun_path, argument);
    FAILS(connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&target, sizeof target), ENOENT);
}

void write_through_a_reader(void) {
    int reader = open(argument, O_RDONLY);
    FAILS(sendfile(reader, file, 0, 1), EBADF);
    FAILS(ftruncate(reader, 0), EINVAL);
    char *map = mmap(0, PAGE, PROT_READ, MAP_SHARED, reader, 0);
    FAILS(mprotect(map, PAGE, WRITABLE), EACCES);
    FAILS(read(file, map, 1), EFAULT);
}

void create_temporary(void) {
    CHECK(!mkdir(argument, 0700) && !chdir(getenv("TMPDIR")) && !access(basename(argument), F_OK));
}

void create_in_tmp(void) {
    char *path;
    CHECK(asprintf(&path, "/tmp/%s", argument) > 0 && !mkdir(path, 0700));
}

void create_through_descriptor(void) {
    sprintf(buffer, "/dev/fd/%d", open(argument, O_RDONLY));
    creat(buffer, 0600);
}

void create_file(void) { creat(argument, 0600); }
void create_through_link(void) { CHECK(!symlink(argument, "b") && creat("b", 0600)); }
void link_file(void) { CHECK(!link(argument, "b")); }
void remove_file(void) { unlink(argument); }
void replace_file(void) { rename("a", argument); }
void change_mode(void) { chmod(argument, 0); }
void change_times(void) { syscall(SYS_utime, argument, 0); }
void change_times_of_reader(void) { futimens(open(argument, O_RDONLY), 0); }

void make_fifo(void) { mkfifo("b", 0600); }
void set_owner(void) { fcntl(near, F_SETOWN, getpid()); }
void set_async(void) { ioctl(near, FIOASYNC, &(int){1}); }
void send_ancillary(void) {
    struct cmsghdr control = {sizeof control, SOL_SOCKET, SCM_CREDENTIALS};
    sendmsg(near, &(struct msghdr){.msg_control = &control, .msg_controllen = sizeof control}, 0);
}

int main(int count, char **words) {
    int pair[2];
    file = open("a", O_RDWR | O_CREAT, 0600);
    CHECK(pwrite(file, "abcdef", 6, 0) == 6 && !socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    near = pair[0];
    far = pair[1];
    argument = words[2];
    void (*behavior)(void) = dlsym(RTLD_DEFAULT, words[1]);
    behavior();
    while (wait(0) > 0) continue;
    puts("ok");
}
