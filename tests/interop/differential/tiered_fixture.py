"""Settings with which Apache Kafka and barnabasd tier to a directory. Kafka uses Aiven's plug-in."""
import glob
import os
import shutil
import tempfile
import zipfile

from tests.support import resources
from tests.support.downloads import maven_jars

PLUGIN = 'io.aiven.kafka.tieredstorage.'
# The plug-in uses this class, which Kafka 4.4.0 has moved.
MOVED_CLASS = 'org/apache/kafka/common/utils/ByteBufferInputStream.class'


class Store:
    """A temporary directory of objects. Both kinds of broker take the same `settings`."""

    def __init__(self, metadata_partitions=1, metadata_replicas=1):
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        resources.register(self)
        self.directory = self.root + '/objects'
        os.mkdir(self.directory)
        jars = glob.glob(maven_jars('tiered_plugin') + '/*.jar')
        old_clients, = [jar for jar in jars if os.path.basename(jar).startswith('kafka-clients')]
        jars.remove(old_clients)
        with zipfile.ZipFile(old_clients) as source, zipfile.ZipFile(self.root + '/moved.jar', 'w') as target:
            target.writestr(MOVED_CLASS, source.read(MOVED_CLASS))
        self.settings = [
            'remote.log.storage.system.enable=true', 'remote.log.storage.manager.class.name=%sRemoteStorageManager' % PLUGIN,
            'remote.log.storage.manager.class.path=' + ':'.join([*map(os.path.abspath, jars), target.filename]),
            'remote.log.metadata.manager.listener.name=PLAINTEXT',
            'rsm.config.storage.backend.class=%sstorage.filesystem.FileSystemStorage' % PLUGIN, 'rsm.config.storage.root=' + self.directory,
            'rsm.config.key.prefix=cluster/', 'rsm.config.chunk.size=700',
            'rlmm.config.remote.log.metadata.topic.num.partitions=%d' % metadata_partitions,
            'rlmm.config.remote.log.metadata.topic.replication.factor=%d' % metadata_replicas, 'rlmm.config.remote.log.metadata.topic.min.isr=1',
            # The tests wait for uploads and local deletions, and a busy machine must not make a remote read come back empty.
            'remote.log.manager.task.interval.ms=200', 'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0',
            'remote.fetch.max.wait.ms=30000']

    def close(self):
        shutil.rmtree(self.root, ignore_errors=True)

    def objects(self, topic):
        """Returns the paths of a topic's objects."""
        return set(glob.glob('%s/cluster/%s-%s/*/*' % (self.directory, topic, '?' * 22)))


def local_segments(process, topic, partition):
    """Returns the base offsets of a replica's local segments, in ascending order."""
    return sorted(int(os.path.basename(path)[:20]) for path in glob.glob('%s/%s-%d/*.log' % (process.data, topic, partition)))
