"""Gives a node what it would have on a machine of its own: a network namespace and a host name, a wall clock and a disk.

Network and SmallDisk need root. Their mounts and interfaces are in private namespaces, so the machine's own are not changed.
"""
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import shutil
import socket
import struct
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support import resources
from tests.support.disk_image_fixture import enter_mount_namespace, run
from tests.support.programs import NETWORK_FAULT_INJECTOR, need

CLONE_NEWNET = 0x40000000
DROP_TABLE = '100'  # A routing table that delivers nothing.
CLIENTS = 0  # The switch port of the clients. Node N uses switch port N.


def call_libc(name, *args):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*args) != 0:
        raise OSError(ctypes.get_errno(), '%s: %s' % (name, os.strerror(ctypes.get_errno())))


def need_namespaces():
    """Makes later mounts private, or skips the test. Even root lacks that right in most containers."""
    try:
        enter_mount_namespace()
    except OSError as error:
        raise unittest.SkipTest('needs root: %s' % error) from error


def disable_offload(name):
    """Disables segmentation and checksum offload, so that the switch sees complete, valid frames."""
    with socket.socket() as sock:
        # The ethtool commands ETHTOOL_STXCSUM, ETHTOOL_STSO, ETHTOOL_SGSO and ETHTOOL_SGRO each set one kind of
        # offload.
        for command in (0x17, 0x1f, 0x24, 0x2c):
            value = ctypes.create_string_buffer(struct.pack('II', command, 0))
            # 0x8946 is SIOCETHTOOL.
            fcntl.ioctl(sock, 0x8946, struct.pack('16sP8x', name.encode(), ctypes.addressof(value)))


class Host:
    """A network namespace with a host name. `prefix` followed by a command runs that command on the host."""

    def __init__(self, name, ip_address=None):
        self.name, self.ip_address = name, ip_address
        # The process keeps the namespaces alive until its input is closed.
        self.process = subprocess.Popen(['unshare', '--net', '--uts', 'sh', '-c', 'hostname "$0" && echo ready && read _', name],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == 'ready\n', 'the namespaces of %s could not be created' % name
        self.prefix = ['nsenter', '--net', '--uts', '--target', str(self.process.pid)]

    def run(self, *command):
        return run(*self.prefix, *command)

    def close(self):
        self.process.communicate()


class Network:
    """`count` hosts (at most 7) on a switch, network_fault_injector.c, that can drop and delay frames.

    hosts[N] is on port N, and has the name nodeN.test and the address 10.77.0.(N+1). Every host resolves all names.
    Until close(), the calling thread and the threads and processes that it starts are on the port CLIENTS. They cannot reach
    the machine's network or its loopback interface.

    With `large_frames`, the MTU is 9,000 and the switch forwards up to 64 KiB of TCP segments as one frame, which saves CPU time.
    """

    def __init__(self, count, large_frames=False):
        need('unshare', 'nsenter', 'ip', 'hostname')
        need_namespaces()
        self.ports, self.hosts, self.cleanup = range(count + 1), {}, contextlib.ExitStack()
        resources.register(self)
        original = self.cleanup.enter_context(open('/proc/thread-self/ns/net'))
        call_libc('unshare', CLONE_NEWNET)
        self.cleanup.callback(call_libc, 'setns', original.fileno(), CLONE_NEWNET)
        switch_host = self.cleanup.enter_context(contextlib.closing(Host('switch')))
        for port in self.ports:
            self._connect(port, switch_host, large_frames)
        self._publish_names()
        self.switch = self.cleanup.enter_context(subprocess.Popen(
            [*switch_host.prefix, NETWORK_FAULT_INJECTOR, *(['--offload'] if large_frames else []), *('p%d' % port for port in self.ports)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
        assert self.switch.stdout.readline() == 'ready\n'

    def _connect(self, port, switch_host, large_frames):
        host_end, switch_end = 'e%d' % port, 'p%d' % port
        run('ip', 'link', 'add', host_end, 'type', 'veth', 'peer', 'name', switch_end)
        for end in host_end, switch_end:
            if large_frames:
                run('ip', 'link', 'set', end, 'mtu', '9000')
            else:
                disable_offload(end)
        run('ip', 'link', 'set', switch_end, 'netns', str(switch_host.process.pid))
        switch_host.run('ip', 'link', 'set', switch_end, 'up')
        run_there = run
        if port != CLIENTS:
            host = self.hosts[port] = Host('node%d.test' % port, self.ip_address(port))
            self.cleanup.callback(host.close)
            run('ip', 'link', 'set', host_end, 'netns', str(host.process.pid))
            run_there = host.run
        run_there('ip', 'link', 'set', 'lo', 'up')
        run_there('ip', 'address', 'add', self.ip_address(port) + '/24', 'dev', host_end)
        run_there('ip', 'link', 'set', host_end, 'up')

    def _publish_names(self):
        """Covers /etc/hosts with `hosts_file`, which a test may rewrite in place."""
        self.hosts_file = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-hosts.')), 'hosts')
        lines = ['127.0.0.1 localhost', '%s %s' % (self.ip_address(CLIENTS), socket.gethostname()),
                 *('%s %s' % (host.ip_address, host.name) for host in self.hosts.values())]
        self.hosts_file.write_text('\n'.join(lines) + '\n')
        run('mount', '--bind', str(self.hosts_file), '/etc/hosts')
        self.cleanup.callback(run, 'umount', '--lazy', '/etc/hosts')

    @staticmethod
    def ip_address(port):
        return '10.77.0.%d' % (port + 1)

    def set_link(self, source, target, loss=0, delay_ms=0, jitter_ms=0):
        line = '%d %d %g %g %g\n' % (source, target, loss, delay_ms, jitter_ms)
        self.switch.stdin.write(line)
        assert self.switch.stdout.readline() == line

    def block(self, source, target):
        """Drops all frames from `source` to `target`. The opposite direction is unaffected."""
        self.set_link(source, target, loss=100)

    def isolate(self, port, peers):
        """Drops all frames between `port` and `peers`, in both directions."""
        for other in peers:
            self.block(port, other)
            self.block(other, port)

    def drop_outgoing(self, source, *selector):
        """Silently drops the TCP packets from node `source` that match a selector of ip-rule(8), such as 'dport', '9092'."""
        self.hosts[source].run('ip', 'route', 'replace', 'default', 'dev', 'lo', 'table', DROP_TABLE)
        self.hosts[source].run('ip', 'rule', 'add', 'ipproto', 'tcp', *selector, 'table', DROP_TABLE)

    def sockets(self, node, condition, kill=False):
        """Returns the local ports of a node's connections that match a filter of ss(8), and optionally aborts them."""
        listing = self.hosts[node].run('ss', '-HtnK' if kill else '-Htn', 'state', 'established', condition)
        return [line.split()[2].rpartition(':')[2] for line in listing.splitlines()]

    def set_all_links(self, **options):
        for source in self.ports:
            for target in self.ports:
                if source != target:
                    self.set_link(source, target, **options)

    def heal(self):
        self.set_all_links()

    def close(self):
        resources.unregister(self)
        self.cleanup.close()


class Clock:
    """A wall clock that clock_shifter.c shifts. The monotonic clock and the times of files stay those of the machine."""

    def __init__(self, directory):
        self.file = Path(directory, 'clock')
        self.file.write_bytes(bytes(8))

    def set_offset(self, seconds):
        """Sets the clock ahead of the machine's, or behind it if `seconds` is negative. A running node sees that at once."""
        with open(self.file, 'r+b') as file, mmap.mmap(file.fileno(), 8) as memory, memoryview(memory).cast('q') as offset_ns:
            offset_ns[0] = round(seconds * 10 ** 9)  # One store, so that the node never reads half of it.


class SmallDisk:
    """A tmpfs of `size` bytes at `path`, which keeps its files while it is unmounted. DiskImage provides ext4 and XFS."""

    def __init__(self, size):
        need_namespaces()
        self.root = tempfile.mkdtemp(prefix='barnabas-disk.')
        self.path, self.backing = self.root + '/mount', self.root + '/backing'
        self.filler = self.backing + '/filler'
        os.mkdir(self.path, 0o700)
        os.mkdir(self.backing)
        run('mount', '-t', 'tmpfs', '-o', 'size=%d' % size, 'tmpfs', self.backing)
        resources.register(self)
        os.mkdir(self.backing + '/files', 0o700)
        self.mount()

    def mount(self):
        run('mount', '--bind', self.backing + '/files', self.path)

    def unmount(self):
        """Leaves the bare mount point. A running node keeps the files that it has open."""
        run('umount', '--lazy', self.path)

    def fill(self, leave=0):
        fill_file_system(self.filler, leave)

    def free(self):
        """Undoes fill()."""
        os.remove(self.filler)

    def close(self):
        resources.unregister(self)
        if os.path.ismount(self.path):
            self.unmount()
        run('umount', '--lazy', self.backing)
        shutil.rmtree(self.root)


def fill_file_system(path, leave):
    """Creates a file that takes all free space except for `leave` bytes. Retries because a node may be writing."""
    with open(path, 'wb') as file:
        for _ in range(100):
            free = os.statvfs(path)
            try:
                os.posix_fallocate(file.fileno(), 0, free.f_bavail * free.f_frsize - leave)
                return
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
    raise AssertionError('the file system of %s could not be filled' % path)
