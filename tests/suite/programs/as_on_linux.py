"""Checks what a program can observe. The argument selects a check, which ends by printing "ok".

The checks before `connecting_to_a_missing_host` also pass outside winstorm, which shows that they describe Linux.
There, the variable PAUSE shortens their waits.
"""

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import resource
import select
import signal
import socket
import struct
import sys
import threading
import time

PAUSE = float(os.environ.get("PAUSE", 60))
IS_SIMULATED = "PAUSE" not in os.environ
NOBODY = 65534
LIBC = ctypes.CDLL(None, use_errno=True)


@contextlib.contextmanager
def pause():
    """Checks that the block takes one pause of simulated time."""
    start = time.monotonic()
    yield
    assert not IS_SIMULATED or round(time.monotonic() - start) == PAUSE, time.monotonic() - start


@contextlib.contextmanager
def fails(number):
    try:
        yield
    except OSError as error:
        assert error.errno == number, error
    else:
        raise AssertionError("no error")


def child(action, delay=PAUSE):
    pid = os.fork()
    if pid == 0:
        time.sleep(delay)
        action()
        os._exit(0)
    return pid


def join():
    assert os.wait()[1] == 0


def holder(lock):
    """Starts a child that calls `lock`, and ends one pause later."""
    reader, writer = os.pipe()
    pid = child(lambda: (lock(), os.write(writer, b"x"), time.sleep(PAUSE)), 0)
    os.read(reader, 1)
    return pid


def timed_wait():
    with pause():
        assert not threading.Event().wait(PAUSE)


def shared_semaphore():
    semaphore = (ctypes.c_char * 32).from_buffer(mmap.mmap(-1, 32))
    LIBC.sem_init(semaphore, 1, 0)
    with pause():
        until = struct.pack("2q", *divmod(time.time_ns() + int(PAUSE * 1e9), 10**9))
        assert LIBC.sem_timedwait(semaphore, until) == -1
    child(lambda: LIBC.sem_post(semaphore))
    with pause():
        assert LIBC.sem_wait(semaphore) == 0


def file_locks():
    for lock in fcntl.lockf, fcntl.flock:
        holder(lambda: lock(os.open("lock", os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX))
        with open("lock", "w") as file, pause():
            lock(file, fcntl.LOCK_EX)


def full_pipes_and_sockets():
    data = os.urandom(1_000_000)
    for reader, writer in os.pipe(), [end.detach() for end in socket.socketpair()]:
        child(lambda: os._exit(open(reader, "rb").read(2 * len(data)) != 2 * data))
        with pause():
            assert os.write(writer, data) == len(data)
            assert os.writev(writer, [data[:5], data[5:]]) == len(data)
        join()


def full_event_counter():
    counter = os.eventfd(1)
    child(lambda: os.eventfd_read(counter))
    with pause():
        os.eventfd_write(counter, 2**64 - 2)


def nearly_full_pipe():
    reader, writer = os.pipe()
    for _ in range(64):
        os.write(writer, bytes(1024))
    os.close(reader)
    with fails(errno.EPIPE):
        os.write(writer, bytes(100_000))


def waiting_for_all_bytes():
    one, other = socket.socketpair()
    child(lambda: [other.send(bytes(500)) for _ in range(1000)])
    with pause():
        assert len(one.recv(500_000, socket.MSG_WAITALL)) == 500_000


def process_groups():
    other = holder(os.setsid)
    own = child(lambda: None, 2 * PAUSE)
    assert os.waitpid(0, 0)[0] == own
    os.kill(other, 0)
    assert os.waitpid(-other, 0)[0] == other


def named_pipe():
    os.mkfifo("pipe")
    for own, other in (os.O_RDONLY, os.O_WRONLY), (os.O_WRONLY, os.O_RDONLY):
        child(lambda: os.open("pipe", other))
        with pause():
            os.close(os.open("pipe", own))
        join()


def named_pipe_by_other_paths():
    os.mkfifo("pipe")
    os.symlink(f"/proc/self/fd/{os.open('pipe', os.O_PATH)}", "link")
    child(lambda: os.open("pipe", os.O_RDONLY))
    with pause():
        os.close(LIBC.creat(b"link", 0o600))
    join()
    if os.getuid() == 0:
        os.chroot(".")
        os.symlink("/pipe", "absolute")
        child(lambda: os.open("pipe", os.O_WRONLY))
        with pause():
            os.open("absolute", os.O_RDONLY)


def listing_while_deleting():
    os.mkdir("many")
    for number in range(400):
        os.mknod(f"many/{number:0200}")
    for entry in os.scandir("many"):
        assert entry.is_file()
        os.remove(entry.path)
    os.rmdir("many")


def listing_without_permission():
    os.makedirs("locked/inner")
    folder = os.open("locked", os.O_RDONLY)
    os.chmod(folder, 0)
    assert os.listdir(folder) == ["inner"]
    os.chmod(folder, 0o700)


def links_to_descriptors():
    reader, _ = os.pipe()
    assert os.readlink(f"/proc/self/fd/{reader}") == f"pipe:[{os.stat(reader).st_ino}]"
    assert os.readlink("/proc/thread-self") == "{0}/task/{0}".format(os.getpid())
    names = os.listdir(f"/proc/self/task/{os.getpid()}/fd")
    assert str(reader) in names and names == sorted(names, key=int)
    os.dup2(reader, 0)
    assert os.readlink("/dev/stdin").endswith("fd/0")
    assert os.path.islink("/proc/self")


def socket_timeouts():
    one, _other = socket.socketpair()
    for option in socket.SO_RCVTIMEO, socket.SO_SNDTIMEO:
        one.setsockopt(socket.SOL_SOCKET, option, struct.pack("2q", *divmod(int(PAUSE * 1e6), 10**6)))
    with pause(), fails(errno.EAGAIN):
        one.recv(1)
    with pause():
        assert 0 < one.send(bytes(10_000_000)) < 10_000_000


def full_backlog():
    listener, first, second = (socket.socket(socket.AF_UNIX) for _ in range(3))
    listener.bind("socket")
    listener.listen(0)
    first.connect("socket")
    child(listener.accept)
    with pause():
        second.connect("socket")


def process_ids():
    one, _other = socket.socketpair()
    assert struct.unpack("3i", one.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0] == os.getpid()
    assert os.readlink("/proc/self") == str(os.getpid())
    file = open("lock", "w")
    pid = holder(lambda: (os.setsid(), fcntl.lockf(file, fcntl.LOCK_EX)))
    query = struct.pack("hhqqq", fcntl.F_WRLCK, 0, 0, 0, 0)
    lock = struct.unpack("hhqqq", fcntl.fcntl(file, fcntl.F_GETLK, query))
    assert lock[4] == pid or not IS_SIMULATED and lock[0] == fcntl.F_UNLCK
    assert os.getsid(pid) == os.getpgid(pid) == pid
    assert os.path.exists(f"/proc/{pid}/cmdline")
    assert os.getpriority(os.PRIO_PROCESS, pid) == os.nice(0)
    assert resource.prlimit(pid, resource.RLIMIT_NOFILE) == resource.getrlimit(resource.RLIMIT_NOFILE)


def signal_senders():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGCHLD])
    pid = child(lambda: os.kill(os.getppid(), signal.SIGUSR1))
    assert signal.sigwaitinfo([signal.SIGUSR1]).si_pid == pid
    descriptor = LIBC.signalfd(-1, struct.pack("Q120x", 1 << signal.SIGCHLD - 1), 0)
    assert struct.unpack_from("4i", os.read(descriptor, 128))[3] == pid


def use_sockets():
    own = socket.socket(type=socket.SOCK_DGRAM)
    own.bind((b"127.0.0.1", 0))
    own.sendto(b"x", own.getsockname())
    assert own.recv(9) == b"x"


def giving_up_root():
    open("data", "w").close()
    os.close(os.open("secret", os.O_CREAT, 0o600))
    if os.getuid() != 0:
        with fails(errno.EPERM):
            os.setuid(os.getuid() + 1)
        return
    assert os.system(f"setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups true") == 0
    privileged = child(lambda: None)
    os.setuid(NOBODY)
    with fails(errno.EPERM):
        os.kill(privileged, signal.SIGTERM)
    use_sockets()
    open(os.path.abspath("data")).close()
    open("/etc/hosts").close()
    with fails(errno.EACCES):
        open("secret")


def changing_root():
    os.makedirs("jail/etc")
    with open("jail/etc/hosts", "w") as file:
        file.write("inside")
    if os.getuid() != 0:
        with fails(errno.EPERM):
            os.chroot("jail")
        return
    os.chroot("jail")
    os.symlink("/etc", "/link")
    socket.socket(socket.AF_UNIX).bind("/link/socket")
    os.setuid(NOBODY)
    use_sockets()
    assert open("/etc/hosts").read() == "inside"


def raw_socket_type():
    try:
        raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
    except PermissionError:
        assert not IS_SIMULATED
        return
    assert raw.getsockopt(socket.SOL_SOCKET, socket.SO_TYPE) == socket.SOCK_RAW


def connecting_to_no_address():
    stream = socket.socket()
    unspecified = struct.pack("H14x", socket.AF_UNSPEC)
    assert LIBC.connect(stream.fileno(), unspecified, len(unspecified)) == 0, ctypes.get_errno()
    assert stream.getsockname() == ("0.0.0.0", 0)


def idle_datagram_socket():
    idle = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with pause():
        assert select.select([idle], [], [], PAUSE)[0] == []
    with fails(errno.EDESTADDRREQ):
        os.write(idle.fileno(), b"x")
    assert idle.getsockopt(socket.SOL_SOCKET, socket.SO_PROTOCOL) == socket.IPPROTO_UDP


def polling_for_a_netlink_answer():
    get_addresses, request_dump = 22, 0x301
    kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW)
    os.write(kernel.fileno(), struct.pack("IHHII8x", 24, get_addresses, request_dump, 1, 0))
    assert select.select([kernel], [], [], PAUSE)[0] == [kernel]
    assert kernel.recv(65536)


def second_loopback_address():
    server, client = (socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2))
    server.bind(("127.0.0.53", 0))
    client.connect(server.getsockname())
    server.sendto(b"x", client.getsockname())
    assert client.recv(1) == b"x"


def connecting_to_a_missing_host():
    """This check needs the simulated network. Linux gives up after three ARP requests, in 3 s."""
    stream = socket.socket()
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", 1, 0))
    start = time.monotonic()
    with fails(errno.EINPROGRESS):
        stream.connect(("10.1.0.99", 9))
    assert round(time.monotonic() - start) == 1
    with fails(errno.ENOTCONN):
        stream.getpeername()
    select.select([], [stream], [])
    assert round(time.monotonic() - start) == 3
    assert stream.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.EHOSTUNREACH
    with fails(errno.ENOTCONN):
        stream.getpeername()


def simulated_only():
    """These checks depend on exact times."""
    with open("file", "w") as file:
        time.sleep(PAUSE)
        file.write("x")
    outside = os.memfd_create("outside")
    os.write(outside, b"x")
    written = time.time_ns()
    time.sleep(PAUSE)
    assert os.stat("file").st_mtime_ns == os.stat(outside).st_mtime_ns == written
    assert round(os.stat(".").st_mtime + 2 * PAUSE) == round(time.time())
    os.symlink("/proc/uptime", "link")
    for path in "/proc/uptime", "link", "/usr/../proc/uptime", "/proc/self/root/proc/uptime":
        assert round(float(open(path).read().split()[0])) == round(time.monotonic()), path
    os.remove("link")
    assert all(entry.inode() == os.stat(entry.path).st_ino for entry in os.scandir())

    file = open("file", "w")
    fcntl.lockf(file, fcntl.LOCK_EX, 1, 0)
    child(lambda: [fcntl.lockf(file, fcntl.LOCK_EX, 1, offset) for offset in (1, 0)], 0)
    time.sleep(PAUSE)
    with fails(errno.EDEADLK):
        fcntl.lockf(file, fcntl.LOCK_EX, 1, 1)


globals()[sys.argv[1]]()
print("ok", flush=True)
