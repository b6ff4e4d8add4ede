"""Picks random topics, partitions and timestamps for generated requests. Most are valid; some are boundary or
invalid values.
"""
import time

from ..normalize_ids import UNKNOWN_UUID
from ..scenario import Topic

INT32_MAX = 2 ** 31 - 1
INT64_MAX = 2 ** 63 - 1
HOUR_MS = 3600 * 1000
# The start time of the test. Generated record timestamps are hours away from it, so that they can be told apart
# from timestamps that a broker assigned.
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
    """Returns `items`, occasionally with the first item repeated, to test duplicate entries in a request."""
    return items + items[:1] if s.chance(0.04) else items


def repetition(items):
    """Returns 'repeated' if `items` has a duplicate, or else None. The result labels the request in the report."""
    return 'repeated' if len(set(items)) < len(items) else None


def past_timestamp(s):
    return START_MS - 2 * HOUR_MS + s.randrange(20)
