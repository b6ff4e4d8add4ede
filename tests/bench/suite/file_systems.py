"""Provides the file systems that the rows run on, and a program that competes with the broker for them.

Rows that sync run on images of 1 GiB with the default layout of mkfs. The backing file has no holes and is written
with direct I/O. The loop device adds to the time of every write, also to the floor's.
"""
import contextlib
import glob
import itertools
import multiprocessing
import os
import subprocess
import tempfile
import time

from tests.bench.suite.report import progress
from tests.support import disk_image_fixture
from tests.support.cluster import read

HOST = 'host'
NAMES = (*disk_image_fixture.MKFS, HOST)
IMAGE_BYTES = 1 << 30
WRITER_BYTES_PER_S, WRITER_CHUNK_BYTES, WRITER_FILE_BYTES = 40e6, 1 << 20, 256 << 20


def describe_host():
    """Names the file system of $TMPDIR. An ext4 without a journal syncs much faster than the usual one."""
    source, kind = subprocess.check_output(['df', '--output=source,fstype', tempfile.gettempdir()], text=True).split()[-2:]
    if kind == 'ext4' and not glob.glob('/proc/fs/jbd2/%s-*' % os.path.basename(os.path.realpath(source))):
        return 'ext4 without a journal'
    return kind


def check_flushes(image):
    """Warns unless each fdatasync on the image makes the kernel flush the cache of the backing disk."""
    number = os.stat(image.file).st_dev
    disk = os.path.realpath('/sys/dev/block/%d:%d' % (os.major(number), os.minor(number)))
    disk = os.path.dirname(disk) if os.path.exists(disk + '/partition') else disk
    if os.path.exists(disk):
        if 'write through' in read(disk + '/queue/write_cache'):
            return
        before, syncs = int(read(disk + '/stat').split()[15]), 20
        with tempfile.TemporaryFile(dir=image.path) as file:
            for _ in range(syncs):
                os.write(file.fileno(), b'x')
                os.fdatasync(file.fileno())
        if int(read(disk + '/stat').split()[15]) - before >= syncs:
            return
    progress('WARNING: flushes of %s were not seen to reach a disk, so syncs may be too fast; set TMPDIR to a local disk' % image.file)


@contextlib.contextmanager
def use(name):
    """Places all new temporary files, and thus the brokers' data, on a file system of NAMES. Yields its description."""
    if name == HOST:
        yield describe_host()
        return
    progress('making an %s image' % name)
    with disk_image_fixture.DiskImage(name, IMAGE_BYTES, like_a_disk=True) as image:
        check_flushes(image)
        previous, tempfile.tempdir = tempfile.tempdir, image.path
        try:
            yield name + ' image'
        finally:
            tempfile.tempdir = previous


def write_steadily(fd, starts_write_back, parent):
    chunk, start = os.urandom(WRITER_CHUNK_BYTES), time.monotonic()
    for written in itertools.takewhile(lambda _: os.getppid() == parent, itertools.count(0, len(chunk))):
        time.sleep(max(0, start + written / WRITER_BYTES_PER_S - time.monotonic()))
        os.pwrite(fd, chunk, written % WRITER_FILE_BYTES)
        if starts_write_back:
            os.posix_fadvise(fd, written % WRITER_FILE_BYTES, len(chunk), os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def other_writer(starts_write_back):
    """Runs a process that writes 40 MB/s to a temporary file, and never syncs.

    The kernel leaves such data in the page cache for longer than a run lasts, unless `starts_write_back` is true.
    """
    with tempfile.TemporaryFile() as file:
        process = multiprocessing.get_context('fork').Process(target=write_steadily, args=(file.fileno(), starts_write_back, os.getpid()))
        process.start()
        try:
            yield
            assert process.is_alive(), 'the other writer failed'
        finally:
            process.kill()
            process.join()
