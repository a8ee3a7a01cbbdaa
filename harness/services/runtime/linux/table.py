"""The system calls of Linux on x86-64, with their numbers and the types of their arguments.

A signature has a letter for each argument: `i` for `int`, `u` for `unsigned int`, `l` for `long` and `p` for a pointer.
The types matter because C leaves the upper half of a register undefined when it passes 32 bits. A call whose arguments
are never read needs no signature.
"""

from __future__ import annotations

import re
from typing import Final

_TABLE: Final = """
  0 read(ipl)                   1 write(ipl)                  2 open(piu)                   3 close(i)
  4 stat(pp)                    5 fstat(ip)                   6 lstat(pp)                   7 poll(pui)
  8 lseek(ilu)                  9 mmap(pliiil)               10 mprotect(pli)              11 munmap(pl)
 12 brk(p)                     13 rt_sigaction(ippl)         14 rt_sigprocmask(ippl)       15 rt_sigreturn()
 16 ioctl(iup)                 17 pread64(ipll)              18 pwrite64(ipll)             19 readv(ipi)
 20 writev(ipi)                21 access(pi)                 22 pipe(p)                    23 select(ipppp)
 24 sched_yield()              25 mremap(pllip)              26 msync(pli)                 27 mincore(plp)
 28 madvise(pli)               29 shmget(ili)                30 shmat(ipi)                 31 shmctl(iip)
 32 dup(i)                     33 dup2(ii)                   34 pause()                    35 nanosleep(pp)
 36 getitimer(ip)              37 alarm(u)                   38 setitimer(ipp)             39 getpid()
 40 sendfile(iipl)             41 socket(iii)                42 connect(ipi)               43 accept(ipp)
 44 sendto(iplupi)             45 recvfrom(iplupp)           46 sendmsg(ipu)               47 recvmsg(ipu)
 48 shutdown(ii)               49 bind(ipi)                  50 listen(ii)                 51 getsockname(ipp)
 52 getpeername(ipp)           53 socketpair(iiip)           54 setsockopt(iiipi)          55 getsockopt(iiipp)
 56 clone(upppp)               57 fork()                     58 vfork()                    59 execve(ppp)
 60 exit(i)                    61 wait4(ipup)                62 kill(ii)                   63 uname(p)
 64 semget                     65 semop                      66 semctl                     67 shmdt(p)
 68 msgget                     69 msgsnd                     70 msgrcv                     71 msgctl
 72 fcntl(iul)                 73 flock(iu)                  74 fsync(i)                   75 fdatasync(i)
 76 truncate(pl)               77 ftruncate(il)              78 getdents(ipu)              79 getcwd(pl)
 80 chdir(p)                   81 fchdir(i)                  82 rename(pp)                 83 mkdir(pu)
 84 rmdir(p)                   85 creat(pu)                  86 link(pp)                   87 unlink(p)
 88 symlink(pp)                89 readlink(ppi)              90 chmod(pu)                  91 fchmod(iu)
 92 chown(pii)                 93 fchown(iii)                94 lchown(pii)                95 umask(i)
 96 gettimeofday(pp)           97 getrlimit(up)              98 getrusage(ip)              99 sysinfo(p)
100 times(p)                  101 ptrace                    102 getuid()                  103 syslog
104 getgid()                  105 setuid(i)                 106 setgid(i)                 107 geteuid()
108 getegid()                 109 setpgid(ii)               110 getppid()                 111 getpgrp()
112 setsid()                  113 setreuid(ii)              114 setregid(ii)              115 getgroups(ip)
116 setgroups(ip)             117 setresuid(iii)            118 getresuid(ppp)            119 setresgid(iii)
120 getresgid(ppp)            121 getpgid(i)                122 setfsuid                  123 setfsgid
124 getsid(i)                 125 capget(pp)                126 capset(pp)                127 rt_sigpending(pl)
128 rt_sigtimedwait(pppl)     129 rt_sigqueueinfo(iip)      130 rt_sigsuspend(pl)         131 sigaltstack(pp)
132 utime(pp)                 133 mknod                     134 uselib                    135 personality(u)
136 ustat                     137 statfs(pp)                138 fstatfs(ip)               139 sysfs
140 getpriority(ii)           141 setpriority(iii)          142 sched_setparam(ip)        143 sched_getparam(ip)
144 sched_setscheduler(iip)   145 sched_getscheduler(i)     146 sched_get_priority_max(i) 147 sched_get_priority_min(i)
148 sched_rr_get_interval(ip) 149 mlock(pl)                 150 munlock(pl)               151 mlockall(i)
152 munlockall()              153 vhangup                   154 modify_ldt                155 pivot_root
156 _sysctl                   157 prctl(illll)              158 arch_prctl(ip)            159 adjtimex
160 setrlimit(up)             161 chroot                    162 sync()                    163 acct
164 settimeofday              165 mount                     166 umount2                   167 swapon
168 swapoff                   169 reboot                    170 sethostname               171 setdomainname
172 iopl                      173 ioperm                    174 create_module             175 init_module
176 delete_module             177 get_kernel_syms           178 query_module              179 quotactl
180 nfsservctl                181 getpmsg                   182 putpmsg                   183 afs_syscall
184 tuxcall                   185 security                  186 gettid()                  187 readahead(ill)
188 setxattr                  189 lsetxattr                 190 fsetxattr                 191 getxattr
192 lgetxattr                 193 fgetxattr                 194 listxattr                 195 llistxattr
196 flistxattr                197 removexattr               198 lremovexattr              199 fremovexattr
200 tkill(ii)                 201 time(p)                   202 futex(piuppu)             203 sched_setaffinity(iup)
204 sched_getaffinity(iup)    205 set_thread_area           206 io_setup(up)              207 io_destroy(p)
208 io_getevents(pllpp)       209 io_submit(plp)            210 io_cancel                 211 get_thread_area
212 lookup_dcookie            213 epoll_create(i)           214 epoll_ctl_old             215 epoll_wait_old
216 remap_file_pages          217 getdents64(ipu)           218 set_tid_address(p)        219 restart_syscall
220 semtimedop                221 fadvise64(illi)           222 timer_create(ipp)         223 timer_settime(iipp)
224 timer_gettime(ip)         225 timer_getoverrun(i)       226 timer_delete(i)           227 clock_settime
228 clock_gettime(ip)         229 clock_getres(ip)          230 clock_nanosleep(iipp)     231 exit_group(i)
232 epoll_wait(ipii)          233 epoll_ctl(iiip)           234 tgkill(iii)               235 utimes(pp)
236 vserver                   237 mbind                     238 set_mempolicy             239 get_mempolicy
240 mq_open                   241 mq_unlink                 242 mq_timedsend              243 mq_timedreceive
244 mq_notify                 245 mq_getsetattr             246 kexec_load                247 waitid(iipup)
248 add_key                   249 request_key               250 keyctl                    251 ioprio_set
252 ioprio_get                253 inotify_init              254 inotify_add_watch(ipu)    255 inotify_rm_watch(ii)
256 migrate_pages             257 openat(ipiu)              258 mkdirat(ipu)              259 mknodat
260 fchownat(ipiii)           261 futimesat(ipp)            262 newfstatat(ippi)          263 unlinkat(ipi)
264 renameat(ipip)            265 linkat(ipipi)             266 symlinkat(pip)            267 readlinkat(ippi)
268 fchmodat(ipu)             269 faccessat(ipi)            270 pselect6(ippppp)          271 ppoll(puppl)
272 unshare                   273 set_robust_list(pl)       274 get_robust_list(ipp)      275 splice(ipiplu)
276 tee                       277 sync_file_range(illu)     278 vmsplice                  279 move_pages
280 utimensat(ippi)           281 epoll_pwait(ipiipl)       282 signalfd(ipl)             283 timerfd_create(ii)
284 eventfd(u)                285 fallocate(iill)           286 timerfd_settime(iipp)     287 timerfd_gettime(ip)
288 accept4(ippi)             289 signalfd4(ipli)           290 eventfd2(ui)              291 epoll_create1(i)
292 dup3(iii)                 293 pipe2(pi)                 294 inotify_init1(i)          295 preadv(ipil)
296 pwritev(ipil)             297 rt_tgsigqueueinfo(iiip)   298 perf_event_open           299 recvmmsg(ipuup)
300 fanotify_init             301 fanotify_mark             302 prlimit64(iupp)           303 name_to_handle_at
304 open_by_handle_at         305 clock_adjtime             306 syncfs(i)                 307 sendmmsg(ipuu)
308 setns                     309 getcpu(pp)                310 process_vm_readv          311 process_vm_writev
312 kcmp                      313 finit_module              314 sched_setattr(ipu)        315 sched_getattr(ipuu)
316 renameat2(ipipu)          317 seccomp                   318 getrandom(plu)            319 memfd_create(pu)
320 kexec_file_load           321 bpf                       322 execveat(ipppi)           323 userfaultfd
324 membarrier(iui)           325 mlock2                    326 copy_file_range(ipiplu)   327 preadv2
328 pwritev2(ipilli)          329 pkey_mprotect             330 pkey_alloc                331 pkey_free
332 statx(ipiup)              333 io_pgetevents             334 rseq                      424 pidfd_send_signal
425 io_uring_setup            426 io_uring_enter            427 io_uring_register         428 open_tree
429 move_mount                430 fsopen                    431 fsconfig                  432 fsmount
433 fspick                    434 pidfd_open                435 clone3                    436 close_range(uuu)
437 openat2                   438 pidfd_getfd               439 faccessat2(ipii)          440 process_madvise
441 epoll_pwait2              442 mount_setattr             443 quotactl_fd               444 landlock_create_ruleset
445 landlock_add_rule         446 landlock_restrict_self    447 memfd_secret              448 process_mrelease
449 futex_waitv               450 set_mempolicy_home_node   451 cachestat                 452 fchmodat2
453 map_shadow_stack          454 futex_wake                455 futex_wait                456 futex_requeue
457 statmount                 458 listmount                 459 lsm_get_self_attr         460 lsm_set_self_attr
461 lsm_list_modules          462 mseal
"""
_ROWS: Final = re.findall(r"(\d+) (\w+)(?:\((\w*)\))?", _TABLE)

NAMES: Final[dict[int, str]] = {int(number): name for number, name, _ in _ROWS}
NUMBERS: Final = {name: number for number, name in NAMES.items()}
SIGNATURES: Final[dict[str, str]] = {name: signature for _, name, signature in _ROWS}
