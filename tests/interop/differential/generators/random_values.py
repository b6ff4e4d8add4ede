"""Values that several generators need: mostly valid, sometimes a boundary or an ordinary mistake."""
import time

from ..id_aliases import UNKNOWN_UUID
from ..scenario import Topic

INT32_MAX = 2 ** 31 - 1
INT64_MAX = 2 ** 63 - 1
HOUR_MS = 3600 * 1000
# Record timestamps are relative to this time and hours away from it, so they are never mistaken for a broker's clock.
START_MS = int(time.time() * 1000)


def create_topic(s, suffix, partitions, configs=None):
    s.request('CreateTopics', s.pick_version('CreateTopics'), dict(Topics=[dict(
        Name=s.prefix + suffix, NumPartitions=partitions, ReplicationFactor=1,
        Configs=[dict(Name=name, Value=value) for name, value in (configs or {}).items()])]))


def invalid_topic_name(s):
    return s.pick('', '.', '..', 'with space', 'é', 'x' * 250, s.prefix + 'a\0b')


def pick_topic(s):
    if s.topics and s.chance(0.92):
        return s.choice(s.topics)
    return s.pick(Topic(s.prefix + 'missing', UNKNOWN_UUID, 1), Topic(invalid_topic_name(s), UNKNOWN_UUID, 1), *s.deleted_topics[-2:])


def pick_topics(s):
    """Returns topics with distinct names and distinct ids."""
    return list({topic.id: topic for topic in s.some(lambda: pick_topic(s), key=lambda topic: topic.name)}.values())


def pick_partition(s, topic):
    return s.usually(s.randrange(topic.partitions), 0, topic.partitions, -1, INT32_MAX)


def pick_partitions(s, topic):
    return s.some(lambda: pick_partition(s, topic))


def topic_partitions(s, name_field, partitions_field):
    return [{name_field: topic.name, partitions_field: pick_partitions(s, topic)} for topic in pick_topics(s)]


def maybe_repeat(s, items):
    """Occasionally names the first item twice."""
    return items + items[:1] if s.chance(0.04) else items


def repetition(items):
    """Returns the case name for a request that names an item twice."""
    return 'repeated' if len(set(items)) < len(items) else None


def past_timestamp(s):
    return START_MS - 2 * HOUR_MS + s.randrange(20)
