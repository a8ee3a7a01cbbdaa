// An empty process, into which a machine loads a program. `__init__.py` has the design, and `frames.py` the other end.
//
// It has no C library and no thread-local data, since the thread pointer belongs to the program.
#define _GNU_SOURCE
#include <asm/prctl.h>
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <ucontext.h>

// The requests other than system calls, whose numbers have 32 bits, and the kinds of reply.
enum : long { BOOT = 1L << 32, EXECUTED, SPIN, FAULT, FOREIGN_CALL, STUCK };
enum { RETURN, RESUME, EXECUTE, FORK };

// The descriptors of the connection. Its messages go through two pipes, since a socket costs half as much again.
enum { MACHINE, REQUESTS, REPLIES };

enum {
    SECOND_NS = 1000000000,
    TICK_NS = 200,        // the time that reading a clock takes, so that a loop on the clock ends
    READINGS_MAX = 2000,  // after so many without another call, other threads may run
    HAS_RESTORER = 0x4000000,
    SIGSET_BYTES = 8,
    ADDRESS_BITS = 47,
};

struct request {
    long number, now_ns, arguments[6];
};

struct reply {
    long kind;
    union {
        struct { long result, now_ns, wall_offset_ns, uptime_ns, thread_pointer; };
        struct { long number, arguments[6]; };  // of EXECUTE
    };
};

alignas(4096) static char stack[1 << 16];
static long scratch[512];
static long now_ns, wall_offset_ns, uptime_ns, cpu_ns, thread_pointer, readings;
static bool is_forked;

// Linux saves the program's registers from this place of `stack` to its end, for every signal.
static ucontext_t *frame;

#pragma GCC visibility push(hidden)

// Makes a real system call. The filter allows only the instruction before `gate`.
long real_call(long number, long, long, long, long, long, long);
extern char gate[], return_from_signal[];
__asm__(".text\n"
        "real_call:\n"
        "    mov %rdi, %rax\n"
        "    mov %rsi, %rdi\n"
        "    mov %rdx, %rsi\n"
        "    mov %rcx, %rdx\n"
        "    mov %r8, %r10\n"
        "    mov %r9, %r8\n"
        "    mov 8(%rsp), %r9\n"
        "1:  syscall\n"
        "gate:\n"
        "    ret\n"
        "return_from_signal:\n"
        "    mov $15, %eax\n"  // rt_sigreturn
        "    jmp 1b\n");
#define CALL(name, a, b, c, d) real_call(SYS_##name, (long)(a), (long)(b), (long)(c), (long)(d), 0, 0)

// Writes a word to the program's memory, and returns whether the address was valid. `on_signal` catches the fault.
bool store(long address, long value);
extern char store_failed[];
__asm__("store:\n"
        "    mov %rsi, (%rdi)\n"
        "    mov $1, %eax\n"
        "    ret\n"
        "store_failed:\n"
        "    xor %eax, %eax\n"
        "    ret\n");

static void quit() {
    CALL(exit_group, 1, 0, 0, 0);
}

// Sends the machine a new connection and access to this process's memory. Returns whether that worked.
static bool reconnect() {
    int pair[2], requests[2], replies[2];
    int memory = CALL(open, "/proc/self/mem", O_RDWR, 0, 0);
    if (memory < 0 || CALL(socketpair, AF_UNIX, SOCK_SEQPACKET, 0, pair)) return false;
    if (CALL(pipe, requests, 0, 0, 0) || CALL(pipe, replies, 0, 0, 0)) return false;
    struct {
        size_t size;
        int level, type, descriptors[4];
    } rights = {sizeof rights, SOL_SOCKET, SCM_RIGHTS, {pair[0], requests[0], replies[1], memory}};
    struct iovec byte = {scratch, 1};
    struct msghdr message = {.msg_iov = &byte, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
    if (CALL(sendmsg, MACHINE, &message, 0, 0) < 0) return false;
    CALL(dup2, pair[1], MACHINE, 0, 0);
    CALL(dup2, requests[1], REQUESTS, 0, 0);
    CALL(dup2, replies[0], REPLIES, 0, 0);
    for (int end = 0; end < 2; end++) {
        CALL(close, pair[end], 0, 0, 0);
        CALL(close, requests[end], 0, 0, 0);
        CALL(close, replies[end], 0, 0, 0);
    }
    CALL(close, memory, 0, 0, 0);
    return true;
}

// Every process is a real child of the first, so that it can outlive its simulated parent but not the server.
static void fork_process() {
    long child = CALL(clone, is_forked ? SIGCHLD | CLONE_PARENT : SIGCHLD, 0, 0, 0);
    if (child > 0) return;
    CALL(prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0);
    if (child < 0 || !reconnect()) {
        CALL(write, MACHINE, scratch, 1, 0);  // a message without descriptors
        quit();
    }
    is_forked = true;
    cpu_ns = 0;
}

static void execute(long number, const long *arguments) {
    long result = real_call(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
    struct request request = {EXECUTED, now_ns, {result, result < 0 ? -result : 0}};
    CALL(write, REQUESTS, &request, sizeof request, 0);
}

// Sends a request, and obeys the machine until it lets a thread continue. That may be another thread.
static void ask(long number, greg_t *registers) {
    struct request request = {
        number,
        now_ns,
        {registers[REG_RDI], registers[REG_RSI], registers[REG_RDX], registers[REG_R10], registers[REG_R8], registers[REG_R9]},
    };
    struct reply reply;
    // A request is followed by the frame. So is a reply that changes it, as for another thread or a signal.
    struct iovec whole_frame = {frame, stack + sizeof stack - (char *)frame};
    struct iovec sent[] = {{&request, sizeof request}, whole_frame};
    struct iovec received[] = {{&reply, sizeof reply}, whole_frame};
    CALL(writev, REQUESTS, sent, 2, 0);
    do {
        if (CALL(readv, REPLIES, received, 2, 0) <= 0) quit();
        if (reply.kind == EXECUTE) execute(reply.number, reply.arguments);
        if (reply.kind == FORK) fork_process();
    } while (reply.kind != RETURN && reply.kind != RESUME);

    if (reply.kind == RETURN) registers[REG_RAX] = reply.result;
    if (reply.thread_pointer != thread_pointer) CALL(arch_prctl, ARCH_SET_FS, reply.thread_pointer, 0, 0);
    thread_pointer = reply.thread_pointer;
    now_ns = reply.now_ns;
    wall_offset_ns = reply.wall_offset_ns;
    uptime_ns = reply.uptime_ns;
    readings = 0;
}

static long store_time(long address, long time_ns, long unit_ns) {
    bool is_stored = store(address, time_ns / SECOND_NS) && store(address + sizeof(long), time_ns % SECOND_NS / unit_ns);
    return is_stored ? 0 : -EFAULT;
}

static long read_clock(int clock, long address) {
    switch (clock) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
        return store_time(address, now_ns + wall_offset_ns, 1);
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_RAW:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_BOOTTIME:
        return store_time(address, now_ns + uptime_ns, 1);
    }
    // Computing takes no virtual time, so CPU time is only that of the readings. A negative number names a task.
    bool is_cpu_clock = clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID;
    return is_cpu_clock ? store_time(address, cpu_ns, 1) : -EINVAL;
}

// Performs a call that reads a clock. These are too frequent to forward.
static long answer_clock(int number, long first, long second) {
    long wall_ns = now_ns + wall_offset_ns;
    long result = 0;
    if (number == SYS_clock_gettime) {
        result = read_clock(first, second);
    } else if (number == SYS_gettimeofday) {
        if (first) result = store_time(first, wall_ns, 1000);
        if (second && !store(second, 0)) result = -EFAULT;  // the time zone
    } else {
        result = wall_ns / SECOND_NS;
        if (first && !store(first, result)) result = -EFAULT;
    }
    return result;
}

// Hides what differs between runs: the number of the core, random numbers, and transactions, which interrupts abort.
static void emulate_cpuid(greg_t *registers) {
    enum { FEATURES = 1, MORE_FEATURES = 7, TOPOLOGY = 0xb, NEW_TOPOLOGY = 0x1f, AMD_TOPOLOGY = 0x8000001e };
    constexpr unsigned CORE_NUMBER = 0xff000000;
    unsigned leaf = registers[REG_RAX];
    unsigned subleaf = registers[REG_RCX];
    unsigned eax, ebx, ecx, edx;
    CALL(arch_prctl, ARCH_SET_CPUID, true, 0, 0);
    __asm__ volatile("cpuid" : "=a"(eax), "=b"(ebx), "=c"(ecx), "=d"(edx) : "a"(leaf), "c"(subleaf) : "memory");
    CALL(arch_prctl, ARCH_SET_CPUID, false, 0, 0);
    if (leaf == FEATURES) {
        ebx &= ~CORE_NUMBER;
        ecx &= ~bit_RDRND;
    } else if (leaf == MORE_FEATURES && !subleaf) {
        ebx &= ~(bit_RDSEED | bit_RTM | bit_HLE);
        ecx &= ~(bit_RDPID | bit_WAITPKG);
    } else if (leaf == TOPOLOGY || leaf == NEW_TOPOLOGY) {
        edx = 0;
    } else if (leaf == AMD_TOPOLOGY) {
        eax = ebx = ecx = 0;
    }
    registers[REG_RAX] = eax;
    registers[REG_RBX] = ebx;
    registers[REG_RCX] = ecx;
    registers[REG_RDX] = edx;
}

static void emulate_rdtsc(greg_t *registers) {
    long cycles = now_ns + uptime_ns;
    registers[REG_RAX] = (unsigned)cycles;
    registers[REG_RDX] = cycles >> 32;
}

// Moves past the next instruction if it has these bytes, and returns whether it does.
static bool skip_instruction(greg_t *registers, const char *bytes) {
    const char *code = (const char *)registers[REG_RIP];
    while (*bytes) {
        if (*code++ != *bytes++) return false;
    }
    registers[REG_RIP] = (greg_t)code;
    return true;
}

static void tick() {
    now_ns += TICK_NS;
    cpu_ns += TICK_NS;
    readings++;
}

static void count_reading(greg_t *registers) {
    tick();
    if (readings > READINGS_MAX) ask(SPIN, registers);
}

// The function behind the vDSO, which runs on the program's stack. Other threads can run only in a trapped call.
static long answer_clock_without_trap(long first, long second, int number) {
    long result = number;
    if (readings < READINGS_MAX) {
        result = answer_clock(number, first, second);
        tick();
    } else {
        __asm__ volatile("syscall" : "+a"(result) : "D"(first), "S"(second) : "rcx", "r11", "memory");
    }
    return result;
}

static void on_protection_fault(greg_t *registers) {
    if ((unsigned long)registers[REG_RIP] >> ADDRESS_BITS) {  // no instruction can be read there
        ask(FAULT, registers);
    } else if (skip_instruction(registers, "\x0f\xa2")) {
        emulate_cpuid(registers);  // it takes no time, since only some processors trap it
    } else if (skip_instruction(registers, "\x0f\x31")) {
        emulate_rdtsc(registers);
        count_reading(registers);
    } else if (skip_instruction(registers, "\x0f\x01\xf9")) {  // rdtscp, which also gives the core
        emulate_rdtsc(registers);
        registers[REG_RCX] = 0;
        count_reading(registers);
    } else if (skip_instruction(registers, "\xcd\x80")) {  // int 0x80, on a kernel without 32-bit calls
        ask(FOREIGN_CALL, registers);
    } else {
        ask(FAULT, registers);
    }
}

static void on_call(const siginfo_t *info, greg_t *registers) {
    int number = info->si_syscall;
    if (info->si_arch != AUDIT_ARCH_X86_64) {
        ask(FOREIGN_CALL, registers);
    } else if (number == SYS_clock_gettime || number == SYS_gettimeofday || number == SYS_time) {
        registers[REG_RAX] = answer_clock(number, registers[REG_RDI], registers[REG_RSI]);
        count_reading(registers);
    } else {
        ask(number, registers);
    }
}

// Tells the machine that calls are trapped, and lets it load the program.
static void boot(ucontext_t *context) {
    frame = context;
    scratch[0] = (long)frame;
    scratch[1] = (long)answer_clock_without_trap;
    struct request request = {BOOT, .arguments = {(long)scratch}};
    CALL(write, MACHINE, &request, sizeof request, 0);
    if (!reconnect()) quit();
    ask(BOOT, context->uc_mcontext.gregs);
}

static void on_signal(int signal, siginfo_t *info, ucontext_t *context) {
    greg_t *registers = context->uc_mcontext.gregs;
    if (!frame) {
        boot(context);
    } else if (signal == SIGQUIT) {  // from the watchdog
        ask(STUCK, registers);
    } else if (info->si_code <= SI_USER) {  // a real process sent it, so the program must not be blamed
        quit();
    } else if (registers[REG_RIP] == (greg_t)store) {
        registers[REG_RIP] = (greg_t)store_failed;
    } else if (context != frame) {  // the stub itself has faulted
        quit();
    } else if (signal == SIGSYS) {
        on_call(info, registers);
    } else if (signal == SIGSEGV && info->si_code == SI_KERNEL) {
        on_protection_fault(registers);
    } else {
        ask(FAULT, registers);
    }
}

static void catch_signals() {
    struct action {
        void *handler;
        long flags;
        void *restorer;
        long mask;
    };
    struct action handle = {on_signal, SA_SIGINFO | SA_ONSTACK | HAS_RESTORER, return_from_signal, 1L << (SIGQUIT - 1)};
    struct action ignore = {.handler = SIG_IGN};
    stack_t alternate = {.ss_sp = stack, .ss_size = sizeof stack};
    char caught[] = {SIGSYS, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGQUIT};
    long none = 0;
    CALL(sigaltstack, &alternate, 0, 0, 0);
    for (size_t i = 0; i < sizeof caught; i++) CALL(rt_sigaction, caught[i], &handle, 0, SIGSET_BYTES);
    CALL(rt_sigaction, SIGCHLD, &ignore, 0, SIGSET_BYTES);  // children then leave no zombies
    CALL(rt_sigprocmask, SIG_SETMASK, &none, 0, SIGSET_BYTES);
}

static void trap_calls() {
    constexpr unsigned CALLER = offsetof(struct seccomp_data, instruction_pointer);
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, CALLER),
        BPF_JUMP(BPF_JMP | BPF_JEQ, (unsigned)(long)gate, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, CALLER + 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ, (long)gate >> 32, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET, SECCOMP_RET_TRAP),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    if (CALL(prctl, PR_SET_TSC, PR_TSC_SIGSEGV, 0, 0)) quit();
    if (CALL(prctl, PR_SET_NO_NEW_PRIVS, true, 0, 0)) quit();
    if (CALL(prctl, PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0)) quit();
}

[[gnu::force_align_arg_pointer]] void _start() {
    CALL(prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0);
    CALL(read, MACHINE, scratch, sizeof scratch, 0);  // the machine speaks first
    catch_signals();
    trap_calls();
    // The first trapped call never returns, because the machine replaces its registers with those of the program.
    __asm__ volatile("syscall" : : "a"(SYS_getpid) : "rcx", "r11", "memory");
    quit();
}
