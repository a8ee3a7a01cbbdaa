"""Starts programs: that of the command, and those of `execve`.

No real `execve` is made. The stub stays in the process, and the machine replaces the memory below it. The new files are
opened and checked first, so that a call that fails leaves its caller intact.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from errno import E2BIG, EACCES, EFAULT, ELIBBAD, ELOOP, ENOENT, ENOEXEC
from mmap import PAGESIZE
from signal import SIG_IGN
from stat import S_ISLNK, S_ISREG, S_IXUSR
from typing import Final

from ...description.program_files import HEADER_BYTES, SCRIPTS_MAX, ElfFile, parse_shebang
from ..core import originals
from ..core.link import LINK
from ..core.paths import find_own_place, path_of, real_open, resolve
from ..linux.aio import CONTEXTS
from ..linux.descriptors import CLOSE_ON_EXEC, TABLE, close, lookup
from ..linux.dispatch import EXECUTABLE, check_flags, system_call
from ..linux.memory_maps import END_ADDRESS, SHARED_MAPS, report_code
from ..linux.paths import (
    AT_EMPTY_PATH,
    AT_FDCWD,
    AT_SYMLINK_NOFOLLOW,
    OWN_EXECUTABLE,
    is_visible,
    named_descriptor,
    read_name,
    real_link_to,
    resolve_name,
    to_real,
    to_virtual,
)
from ..linux.process import PATH_MAX, PROCESS
from ..linux.system import STACK_BYTES
from ..network.descriptors import os_error
from .clocks import delete_timers
from .commands import TRUE, add_options, add_variables, choose_program, is_local_python
from .failures import FAILURES
from .frames import KEEP, STUB, WORD
from .futexes import release_futexes
from .handover import offer
from .loader import Launch, load
from .processes import remove_thread, shares_memory
from .tasks import TASKS, Action, Thread

TEXT_BYTES_MAX: Final = 32 * PAGESIZE
ALL_TEXTS_BYTES_MAX: Final = STACK_BYTES // 4
"""The limits of Linux on one argument or variable, and on all of them."""


def start_command(path: str, words: Sequence[str], variables: Sequence[str]) -> None:
    """Load the program of the command, given its real path. Its file does not have to be marked as executable."""
    with ExitStack() as files:
        try:
            launch = _prepare(files, path, words[0], words)
        except OSError as error:
            LINK.end("refused", f"cannot load {path}: {error.strerror}; check that the server runs on this computer")
        _load(launch, FAILURES.program, to_virtual(path), variables)


def _load(launch: Launch, name: str, given_path: str, variables: Sequence[str]) -> None:
    load(launch, name, given_path, add_variables(launch.words, variables))
    TASKS.current.process.executable = PROCESS.program.path


def _prepare(files: ExitStack, path: str, name: str, words: Sequence[str]) -> Launch:
    """Follow the `#!` lines from a real path, which the caller knows as `name`, and open the executable at their end."""
    for _ in range(SCRIPTS_MAX + 1):
        file = _open(files, path)
        interpreter = parse_shebang(os.pread(file, HEADER_BYTES, 0))
        if not interpreter:
            program = _read_elf(file, ENOEXEC)
            return Launch(program, _open_linker(files, program), os.path.basename(name), add_options(path, words))
        name, words = choose_program(interpreter[0], [*interpreter, name, *words[1:]])
        path = _require_runnable(resolve_name(name))
    raise os_error(ELOOP)


def _open_linker(files: ExitStack, program: ElfFile) -> ElfFile | None:
    if not program.interpreter:
        return None
    path = _require_runnable(resolve_name(program.interpreter))
    return _read_elf(_open(files, path), ELIBBAD)


def _read_elf(descriptor: int, error: int) -> ElfFile:
    """Return the headers of a file, or fail with this error number if it cannot be loaded."""
    with suppress(ValueError):
        file = ElfFile(descriptor, originals.fstat(descriptor).st_size)
        if file.end <= END_ADDRESS:
            return file
    raise os_error(error)


def _open(files: ExitStack, path: str) -> int:
    file = real_open(path, os.O_RDONLY)
    files.callback(os.close, file)
    report_code(path_of(file))
    return file


def _require_runnable(path: str) -> str:
    mode = originals.stat(path).st_mode
    if not S_ISREG(mode) or not (mode & S_IXUSR or find_own_place(path)):  # RUN may have changed the mode
        raise os_error(EACCES)
    return path


@system_call("execve", only=EXECUTABLE)
def _execute(address: int, words_address: int, variables_address: int) -> int:
    return _execute_at(AT_FDCWD, address, words_address, variables_address, 0)


@system_call("execveat", only=EXECUTABLE)
def _execute_at(directory: int, address: int, words_address: int, variables_address: int, flags: int) -> int:
    check_flags(flags, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW)
    path = _require_runnable(_find_file(directory, read_name(address), flags))
    given = PROCESS.read_text(address)
    name = os.path.basename(given)
    if not name or given == OWN_EXECUTABLE:
        name = os.path.basename(resolve(path)) or "memfd"
    uses_descriptor = directory != AT_FDCWD and not given.startswith("/")
    if uses_descriptor:
        given = f"/dev/fd/{directory}/{given}".removesuffix("/")

    words: Sequence[str] = _read_texts(words_address) or [""]
    variables = _read_texts(variables_address)
    if sum(len(os.fsencode(text)) + 1 + WORD.size for text in (*words, *variables)) > ALL_TEXTS_BYTES_MAX:
        raise os_error(E2BIG)
    if not find_own_place(path):
        given, words = choose_program(given, words)
        path = TRUE if given == TRUE else path
    with ExitStack() as files:
        launch = _prepare(files, path, given, words)
        is_script = launch.words != add_options(path, words)
        if is_script and uses_descriptor and CLOSE_ON_EXEC[directory]:  # its interpreter could not open it
            raise os_error(ENOENT)
        _report_named_files(words[1:])
        _reset_process(TASKS.current)
        _reset_thread(TASKS.current, name)
        _load(launch if is_script else launch._replace(name=name), name, given, variables)
    if TASKS.current.process is TASKS.first:
        FAILURES.program = name
    if LINK.hands_over and is_local_python(launch.words):
        offer(launch.words, variables)
    return KEEP


def _find_file(directory: int, name: str, flags: int) -> str:
    """Return a real path for the arguments of `execveat`."""
    number = directory if not name and flags & AT_EMPTY_PATH else named_descriptor(name)
    if number is not None:
        return real_link_to(lookup(number))
    path = resolve_name(name, directory, follows=not flags & AT_SYMLINK_NOFOLLOW)
    if S_ISLNK(originals.lstat(path).st_mode):
        raise os_error(ELOOP)
    return path


def _read_texts(address: int) -> list[str]:
    """Return the strings of an array that ends with a null pointer. A null array is empty."""
    texts = []
    while address and (pointer := PROCESS.unpack("P", address)[0]):
        data = PROCESS.read(pointer, PATH_MAX)
        if b"\0" not in data:
            data = PROCESS.read(pointer, TEXT_BYTES_MAX)
        text, end, _ = data.partition(b"\0")
        if not end:
            raise os_error(E2BIG if len(data) == TEXT_BYTES_MAX else EFAULT)
        texts.append(os.fsdecode(text))
        address += WORD.size
    return texts


def _report_named_files(arguments: Sequence[str]) -> None:
    """Report the files that the arguments name, since an interpreter runs them, as in `java -cp a.jar:b.jar`."""
    for name in re.split("[:=]", ":".join(arguments)):
        path = to_real(name)
        with suppress(OSError):  # most arguments are not files
            if is_visible(path) and S_ISREG(originals.stat(path).st_mode):
                report_code(resolve(path))


def _reset_process(thread: Thread) -> None:
    """Remove what does not survive `execve`: other threads, memory, some descriptors, and signal handlers."""
    process = thread.process
    for other in list(process.threads):
        if other is not thread:
            remove_thread(other)
    release_futexes(thread)
    if shares_memory(process):
        process.connection = STUB.fork()
        PROCESS.connection = process.connection
    process.borrows_memory = False
    process.failure = None

    PROCESS.execute("munmap", 0, END_ADDRESS)
    SHARED_MAPS.clear()
    PROCESS.heap_bytes = 0
    for owner, context in list(CONTEXTS):
        if owner == process.id:
            del CONTEXTS[owner, context]
    for number in list(TABLE):
        if CLOSE_ON_EXEC[number]:
            close(number)
    delete_timers(process)
    process.actions = {number: Action(SIG_IGN) for number, each in process.actions.items() if each.handler == SIG_IGN}


def _reset_thread(thread: Thread, name: str) -> None:
    """Make it the main thread of a new program. It keeps its signal mask and its pending signals."""
    thread.id = thread.process.id
    thread.name = os.fsencode(name)
    thread.pointer = 0
    thread.id_address = 0
    thread.robust_list = 0
    thread.signal_stack = range(0)
    thread.fault = None
    thread.assertion = thread.process.assertion = ""
