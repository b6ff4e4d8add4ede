"""Mounts ext4 and XFS images with the default layout of mkfs on loop devices, and cuts their power."""
import contextlib
import ctypes
import fcntl
import functools
import os
import shutil
import struct
import subprocess
import tempfile

# The options do not change the layout. They make mkfs do the work that the kernel would do in the background.
MKFS = {'ext4': ('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0'), 'xfs': ('mkfs.xfs', '-q')}
CLONE_NEWNS = 0x20000
# EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN have the same number and flags.
IOC_SHUTDOWN, SHUTDOWN_NOLOGFLUSH = 0x8004587d, 2


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    if done.returncode != 0:
        raise OSError('%s failed: %s' % (' '.join(command), done.stderr.strip()))
    return done.stdout.strip()


@functools.cache
def enter_mount_namespace():
    """Makes later mounts private, so that they end with this process and no other process keeps them in use."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError('cannot create a mount namespace: ' + os.strerror(ctypes.get_errno()))
    run('mount', '--make-rprivate', '/')


@functools.cache
def why_unavailable(file_system):
    """Returns the reason why this process cannot mount such an image, or None. Call it before starting threads."""
    if os.geteuid() != 0:
        return 'mounting an image requires root'
    for program, package in ((MKFS[file_system][0], {'ext4': 'e2fsprogs', 'xfs': 'xfsprogs'}[file_system]), ('losetup', 'mount')):
        if shutil.which(program) is None:
            return '%s was not found; install the package %s' % (program, package)
    try:
        DiskImage(file_system).close()
    except OSError as error:
        return str(error)
    return None


class DiskImage:
    """A file system that is mounted at `path`. Its backing file `file` is under $TMPDIR.

    With `like_a_disk`, the backing file has no holes and bypasses the page cache, so that a write or a flush costs
    one write or flush of the backing disk. That matters only to measurements.
    """

    def __init__(self, file_system, size=512 << 20, like_a_disk=False):
        enter_mount_namespace()
        self.file_system, self.is_mounted = file_system, False
        with contextlib.ExitStack() as stack:
            root = stack.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-image.'))
            self.file, self.path = root + '/image', root + '/' + file_system
            os.mkdir(self.path)
            with open(self.file, 'wb') as file:
                file.truncate(size)
            run(*MKFS[file_system], self.file)
            if like_a_disk:
                self.fill_holes()
            self.device = run('losetup', '--find', '--show', '--direct-io=' + ('on' if like_a_disk else 'off'), self.file)
            stack.enter_context(open(self.device, 'rb'))
            run('losetup', '--detach', self.device)  # The kernel defers this until the device is closed.
            self.mount()
            stack.callback(self.unmount)
            self.close = stack.pop_all().close

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def fill_holes(self):
        """Rewrites the whole backing file. This must follow mkfs, which zeroes ranges by deallocating them."""
        run('dd', 'if=' + self.file, 'of=' + self.file, 'bs=8M', 'iflag=direct', 'oflag=direct', 'conv=notrunc,fsync')

    def mount(self):
        run('mount', '-t', self.file_system, self.device, self.path)
        self.is_mounted = True

    def unmount(self):
        if self.is_mounted:
            run('umount', self.path)
            self.is_mounted = False

    @contextlib.contextmanager
    def frozen(self):
        """Blocks all changes to the file system. A blocked process cannot be killed, so a helper thaws it even if this one dies."""
        assert self.is_mounted and os.path.ismount(self.path), 'this would freeze the parent file system'
        with subprocess.Popen(['sh', '-c', 'read _; fsfreeze --unfreeze "$0"', self.path], stdin=subprocess.PIPE, start_new_session=True):
            run('fsfreeze', '--freeze', self.path)
            yield

    def cut_power(self, before=lambda: None):
        """Stops all writes to the device, without flushing data or the file system's log. Later I/O fails with EIO.

        Unmounting then discards the page cache. Writes that the device has completed survive even without a flush,
        so this does not emulate the loss of a drive's cache.

        `before` is called just ahead of the shutdown, and should stop the program under test: on ext4 (Linux 7.3), an
        fdatasync that overlaps the shutdown often succeeds although its data is lost.
        """
        assert self.is_mounted and os.path.ismount(self.path), 'the ioctl would shut down the parent file system'
        fd = os.open(self.path, os.O_RDONLY)
        try:
            before()
            fcntl.ioctl(fd, IOC_SHUTDOWN, struct.pack('I', SHUTDOWN_NOLOGFLUSH))
        finally:
            os.close(fd)
