// An empty process, into which a machine loads a program. It speaks the protocol of `go/process.py`.
// Every system call outside `real` traps. The clocks are answered here, and all else by the machine.
#define _GNU_SOURCE
#include <asm/prctl.h>
#include <cpuid.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <ucontext.h>

enum { BOOT = 1 << 16, SPIN, PREEMPT, CONTINUE = BOOT + 7, FAULT };
enum { RETURN, RESUME, EXECUTE, FORK = 4 };
enum { TICK_NS = 200, READINGS_MAX = 2000, SECOND = 1000000000, SINGLE_STEP = 0x100, STEPS_MAX = 20000 };

static char stack[1 << 16] __attribute__((aligned(4096))), scratch[4096];
static long now, wall_offset, thread_pointer, readings, atomics, steps;

#pragma GCC visibility push(hidden)
long real(long, long, long, long, long, long, long);
extern char gate[], restore[];
__asm__("real: mov %rdi,%rax; mov %rsi,%rdi; mov %rdx,%rsi; mov %rcx,%rdx; mov %r8,%r10; mov %r9,%r8; mov 8(%rsp),%r9\n"
        "1: syscall\n"
        "gate: ret\n"
        "restore: mov $15,%eax; jmp 1b");
#define CALL(name, a, b, c, d) real(SYS_##name, (long)(a), (long)(b), (long)(c), (long)(d), 0, 0)

// The child sends the machine a new connection and its memory. Both processes then wait for a reply.
static void fork_process(void) {
    if (CALL(fork, 0, 0, 0, 0)) return;
    int pair[2];
    CALL(prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0);
    CALL(socketpair, AF_UNIX, SOCK_SEQPACKET, 0, pair);
    struct { size_t size; int level, type, connection, memory; } rights = {
        sizeof rights, SOL_SOCKET, SCM_RIGHTS, pair[0], CALL(open, "/proc/self/mem", O_RDWR, 0, 0)};
    struct iovec byte = {scratch, 1};
    struct msghdr message = {0, 0, &byte, 1, &rights, sizeof rights, 0};
    CALL(sendmsg, 0, &message, 0, 0);
    CALL(dup2, pair[1], 0, 0, 0);
    CALL(close_range, 3, ~0u, 0, 0);
}

static void ask(long number, greg_t *r) {
    long words[8] = {number, now, r[REG_RDI], r[REG_RSI], r[REG_RDX], r[REG_R10], r[REG_R8], r[REG_R9]};
    readings = steps = 0, r[REG_EFL] &= ~SINGLE_STEP;
    for (;;) {
        if (words[0] != -FORK) CALL(write, 0, words, sizeof words, 0);
        if (CALL(read, 0, words, sizeof words, 0) <= 0) CALL(exit_group, 0, 0, 0, 0);
        if (words[0] <= RESUME) break;
        if (words[0] == FORK) {
            fork_process();
            words[0] = -FORK;
        } else {
            words[2] = real(words[1], words[2], words[3], words[4], words[5], words[6], words[7]);
            words[0] = CONTINUE, words[3] = words[2] < 0 ? -words[2] : 0;
        }
    }
    if (words[0] == RETURN) r[REG_RAX] = words[1];
    if ((atomics = words[5])) r[REG_EFL] |= SINGLE_STEP;
    now = words[2], wall_offset = words[3];
    if (words[4] != thread_pointer) CALL(arch_prctl, ARCH_SET_FS, thread_pointer = words[4], 0, 0);
}

static int read_clock(long number, greg_t *r) {
    long *out = (long *)r[number == SYS_clock_gettime ? REG_RSI : REG_RDI], time = now + wall_offset;
    if (number == SYS_time) {
        r[REG_RAX] = time / SECOND;
        if (out) *out = time / SECOND;
        return 1;
    }
    if (number != SYS_clock_gettime && number != SYS_gettimeofday) return 0;
    if (number == SYS_clock_gettime && (int)r[REG_RDI] != 0 && (int)r[REG_RDI] != 5) time = now;
    if (out) out[0] = time / SECOND, out[1] = time % SECOND / (number == SYS_gettimeofday ? 1000 : 1);
    r[REG_RAX] = 0;
    return 1;
}

// Performs rdtsc, rdtscp and cpuid. The processor seems to have no number, no random source and no transactions.
static int emulate(greg_t *r) {
    unsigned char *code = (unsigned char *)r[REG_RIP];
    if (code[0] != 0x0f) return 0;
    if (code[1] == 0xa2) {
        unsigned leaf = r[REG_RAX], part = r[REG_RCX], a, b, c, d;
        CALL(arch_prctl, ARCH_SET_CPUID, 1, 0, 0);
        __cpuid_count(leaf, part, a, b, c, d);
        CALL(arch_prctl, ARCH_SET_CPUID, 0, 0, 0);
        if (leaf == 1) b &= 0xffffff, c &= ~bit_RDRND;
        if (leaf == 7 && !part) b &= ~(bit_RDSEED | bit_RTM | bit_HLE), c &= ~bit_RDPID;
        if (leaf == 0xb || leaf == 0x1f) d = 0;
        r[REG_RAX] = a, r[REG_RBX] = b, r[REG_RCX] = c, r[REG_RDX] = d;
    } else if (code[1] == 0x31 || (code[1] == 0x01 && code[2] == 0xf9)) {
        r[REG_RAX] = (unsigned)now, r[REG_RDX] = now >> 32;
        if (code[1] == 0x01) r[REG_RCX] = 0, r[REG_RIP]++;
    } else {
        return 0;
    }
    r[REG_RIP] += 2;
    return 1;
}

// The kernel always saves the registers at the same place of `stack`. The machine switches threads by replacing them.
static void on_signal(int signal, siginfo_t *info, ucontext_t *context) {
    greg_t *r = context->uc_mcontext.gregs;
    if (signal == SIGTRAP && info->si_code == TRAP_TRACE) {  // stop before the chosen instruction with a lock prefix
        if (*(unsigned char *)r[REG_RIP] == 0xf0 && !--atomics) ask(PREEMPT, r);
        else if (++steps > STEPS_MAX) r[REG_EFL] &= ~SINGLE_STEP;
        return;
    }
    long number = signal == SIGSYS ? info->si_syscall : FAULT;
    if (number == BOOT) ((void **)scratch)[0] = context, ((void **)scratch)[1] = stack + sizeof stack;
    if (!read_clock(number, r) && !(signal == SIGSEGV && info->si_code == SI_KERNEL && emulate(r))) return ask(number, r);
    now += TICK_NS;
    if (++readings > READINGS_MAX) ask(SPIN, r);
}

__attribute__((force_align_arg_pointer)) void _start(void) {
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 8),  BPF_JUMP(BPF_JMP | BPF_JEQ, (unsigned)(long)gate, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 12), BPF_JUMP(BPF_JMP | BPF_JEQ, (long)gate >> 32, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),   BPF_STMT(BPF_RET, SECCOMP_RET_TRAP)};
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    stack_t alternate = {stack, 0, sizeof stack};
    long action[] = {(long)on_signal, SA_SIGINFO | SA_ONSTACK | 0x4000000, (long)restore, -1}, ignore[] = {1, 0, 0, 0};
    char caught[] = {SIGSYS, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGQUIT};
    CALL(prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0);
    CALL(sigaltstack, &alternate, 0, 0, 0);
    for (unsigned i = 0; i < sizeof caught; i++) CALL(rt_sigaction, caught[i], action, 0, 8);
    CALL(rt_sigaction, SIGCHLD, ignore, 0, 8);
    CALL(read, 0, scratch, sizeof scratch, 0);
    ((long *)scratch)[2] = CALL(arch_prctl, ARCH_SET_CPUID, 0, 0, 0);
    if (!CALL(prctl, PR_SET_TSC, PR_TSC_SIGSEGV, 0, 0) && !CALL(prctl, PR_SET_NO_NEW_PRIVS, 1, 0, 0) &&
        !CALL(prctl, PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0))
        __asm__ volatile("syscall" ::"a"(BOOT), "D"(scratch) : "memory");
    CALL(exit_group, 1, 0, 0, 0);
}
