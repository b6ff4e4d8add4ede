"""A broker in a memory cgroup of its own, without swap. Both versions of cgroups work."""
import os
import shutil
import tempfile
from pathlib import Path

from tests.support.cluster import KAFKA_TIMEOUTS, Broker, read

ROOT = Path('/sys/fs/cgroup')
TIERING = ('remote.log.storage.system.enable=true', 'remote.log.manager.task.interval.ms=500', 'log.retention.check.interval.ms=1000')


class NoCgroup(Exception):
    """This process may not create a memory cgroup."""


def find_parent():
    groups = {name: line.split(':', 2)[2].lstrip('/') for line in read('/proc/self/cgroup').splitlines()
              for name in line.split(':')[1].split(',')}
    if 'memory' in groups:
        own = ROOT / 'memory' / groups['memory']
        return own if own.exists() else ROOT / 'memory'  # A container may see only its own cgroup.
    # In version 2, a cgroup with processes cannot limit its children.
    parent = ROOT / groups.get('', '')
    while 'memory' not in read(parent / 'cgroup.subtree_control').split():
        parent = parent.parent
    return parent


class LimitedBroker(Broker):
    def __init__(self, limit_bytes, *settings):
        try:
            self.cgroup = Path(tempfile.mkdtemp(prefix='barnabas-test-', dir=find_parent()))
        except OSError as error:
            raise NoCgroup('cannot create a memory cgroup: %s' % error) from error
        # /tmp is often in memory, where the files would count towards the limit.
        super().__init__(*KAFKA_TIMEOUTS, *settings, data_dir=tempfile.mkdtemp(prefix='barnabas-test.', dir='/var/tmp'))
        self.is_v2 = (self.cgroup / 'memory.max').exists()
        (self.cgroup / ('memory.max' if self.is_v2 else 'memory.limit_in_bytes')).write_text(str(limit_bytes))
        swap = self.cgroup / ('memory.swap.max' if self.is_v2 else 'memory.swappiness')
        if swap.exists():
            swap.write_text('0')

    def arguments(self):
        return ['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.cgroup), *super().arguments()]

    def peak_resident_mib(self):
        """The cgroup's own peak says nothing, because the page cache fills it."""
        return int(read('/proc/%d/status' % self.process.pid).split('VmHWM:')[1].split()[0]) / 1024

    def close(self):
        super().close()
        shutil.rmtree(self.data, ignore_errors=True)
        os.rmdir(self.cgroup)
