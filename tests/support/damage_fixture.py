"""Reads and damages a broker's files as a faulty disk would: on the device, and never in the page cache."""
import collections
import glob
import mmap
import os
import signal
import struct
import tempfile
import unittest

BLOCK = 4096
Batch = collections.namedtuple('Batch', 'offset next_offset position size')


def use_a_real_disk():
    """Puts temporary files where cached pages can be dropped, or else skips the test."""
    for folder in tempfile.gettempdir(), '/var/tmp':
        try:
            with tempfile.NamedTemporaryFile(dir=folder, buffering=0) as file:
                file.write(bytes(BLOCK))
                read_file(file.name)
                device = os.fstat(file.fileno()).st_dev
        except OSError:
            continue
        with open('/proc/self/mountinfo') as mounts:
            if not any(' %d:%d ' % (os.major(device), os.minor(device)) in line and ' - tmpfs ' in line for line in mounts):
                tempfile.tempdir = folder
                return
    raise unittest.SkipTest('needs TMPDIR or /var/tmp on a disk that supports O_DIRECT')


def read_file(path):
    fd = os.open(path, os.O_RDONLY | os.O_DIRECT)
    try:
        with mmap.mmap(-1, (os.fstat(fd).st_size // BLOCK + 1) * BLOCK) as aligned:
            return aligned[:os.preadv(fd, [aligned], 0)]
    finally:
        os.close(fd)


def flip(path, position, bit=0):
    """Flips a bit and drops the file's cached pages. The file's broker must be stopped or paused."""
    fd = os.open(path, os.O_RDWR | os.O_DIRECT)
    try:
        before = os.fstat(fd)
        start = position - position % BLOCK
        with mmap.mmap(-1, BLOCK) as aligned:
            os.preadv(fd, [aligned], start)
            aligned[position - start] ^= 1 << bit
            os.pwritev(fd, [aligned], start)
        os.ftruncate(fd, before.st_size)
        os.utime(fd, ns=(before.st_atime_ns, before.st_mtime_ns))
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    finally:
        os.close(fd)


class Paused:
    """Stops a broker's threads, so that a flip does not race with a write to the same block."""

    def __init__(self, broker):
        self.broker = broker

    def __enter__(self):
        process = self.broker.process
        process.send_signal(signal.SIGSTOP)
        if process.returncode is not None or os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code != os.CLD_STOPPED:
            raise AssertionError('node %d has exited:\n%s' % (self.broker.node_id, self.broker.log()[-4000:]))

    def __exit__(self, *_):
        self.broker.process.send_signal(signal.SIGCONT)


def batches_of(data, position=0):
    """Returns the complete batches of a segment from `position` on. These bytes must be undamaged."""
    found = []
    while position + 61 <= len(data):
        offset, length, last_delta = struct.unpack_from('>qi11xi', data, position)
        if length < 49 or position + 12 + length > len(data):
            break
        found.append(Batch(offset, offset + last_delta + 1, position, 12 + length))
        position += 12 + length
    return found


def files_of(broker, partition, pattern='*.log'):
    return sorted(glob.glob(os.path.join(broker.data, partition, pattern)))


def contents_of(broker, partition):
    """Returns the bytes of all segments. Replicas have the same bytes even if they roll at different offsets."""
    return b''.join(read_file(path) for path in files_of(broker, partition))
