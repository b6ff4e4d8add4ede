"""Checks a mirror's reports against what the test itself has written to the source, and read from it."""

import bisect
import collections
import gzip
import re
import struct
import time

from tests.integration.mirror_fixture import EARLIEST
from tests.support.retrying_client import require_success, split_batches

GROUP_ID_NOT_FOUND = 69
BATCH_HEADER_BYTES, GZIP, CONTROL = 61, 1, 0x20


def decode_batch(batch):
    """Returns {offset: (key, value)} and the offset after the batch."""

    def take_varint():
        nonlocal at
        value = shift = 0
        while True:
            byte, at = data[at], at + 1
            value, shift = value | (byte & 0x7F) << shift, shift + 7
            if byte < 0x80:
                return value >> 1 ^ -(value & 1)

    def take_text():
        nonlocal at
        size = take_varint()
        at += size
        return data[at - size : at].decode()

    base_offset, attributes, last_delta, count = struct.unpack_from('>q13xhi30xi', batch)
    data, at, records = batch[BATCH_HEADER_BYTES:], 0, {}
    if attributes & GZIP and count > 0:
        data = gzip.decompress(data)
    for _ in range(0 if attributes & CONTROL else count):
        end = take_varint() + at
        at += 1
        take_varint()
        offset = base_offset + take_varint()
        records[offset] = take_text(), take_text()
        at = end
    return records, base_offset + last_delta + 1


def read_copy(requests, topic, partition, offset):
    """Returns {offset: (key, value)} from `offset` to the end. A copy has no aborted records to leave out."""

    def fetch():
        topics = [
            {
                'Topic': topic,
                'Partitions': [{'Partition': partition, 'FetchOffset': offset, 'PartitionMaxBytes': 1 << 20}],
            }
        ]
        response = requests.conn(requests.leader(topic, partition)).call(
            'Fetch', 11, ReplicaId=-1, MaxBytes=1 << 20, Topics=topics
        )
        row = response['Responses'][0]['Partitions'][0]
        require_success(row['ErrorCode'])
        return list(split_batches(row['Records'] or b''))

    records = {}
    while batches := requests.retry(fetch):
        for batch in batches:
            found, offset = decode_batch(batch)
            records |= found
    return records


def describe_share_group(requests, group):
    """Returns {(topic, partition): (start offset, lag)}."""

    def attempt():
        error, node_id = requests.conn().find_coordinator(group)
        require_success(error)
        (row,) = requests.conn(node_id).call(
            'DescribeShareGroupOffsets', 1, Groups=[{'GroupId': group, 'Topics': None}]
        )['Groups']
        require_success(row['ErrorCode'], GROUP_ID_NOT_FOUND)
        rows = {
            (topic['TopicName'], item['PartitionIndex']): item
            for topic in row['Topics']
            for item in topic['Partitions']
        }
        for item in rows.values():
            require_success(item['ErrorCode'])
        return {key: (item['StartOffset'], item['Lag']) for key, item in rows.items() if item['StartOffset'] >= 0}

    return requests.retry(attempt)


def share_offsets(requests, group):
    return {key: start for key, (start, _) in describe_share_group(requests, group).items()}


class OffsetHistory:
    """When the test has seen each offset on the source. The offsets only rise."""

    def __init__(self):
        self.seen = collections.defaultdict(list)

    def add(self, group, offsets):
        now_ms = time.time() * 1000
        for key, offset in offsets.items():
            self.seen[group, key].append((now_ms, offset))

    def at(self, key, time_ms):
        """Returns {group: offset} for a partition."""
        earlier = {
            group: rows[: bisect.bisect(rows, (time_ms,))] for (group, of), rows in list(self.seen.items()) if of == key
        }
        return {group: rows[-1][1] for group, rows in earlier.items() if rows}


class Audit:
    """Reads the destination through `requests`. `compacted` names the topics whose keys repeat, and are compacted."""

    def __init__(self, requests, history, compacted):
        self.requests, self.history, self.compacted = requests, history, compacted
        self.starts = collections.Counter()  # The source's log start offsets.
        self.damaged = set()  # The test has just deleted records of these copies, which the mirror cannot know at once.
        self.checked_ends, self.checked_lines, self.report_count = collections.Counter(), {}, 0

    def check_records(self, key, report, records):
        topic, partition = key
        start = self.requests.list_offset(topic, partition, EARLIEST)
        assert key in self.damaged or start <= self.starts[key], f'{key} starts at {start}, but is {report.line}'
        first = max(self.checked_ends[key], start)
        found = read_copy(self.requests, topic, partition, first)
        last_offsets = {record[0]: offset for offset, record in sorted(found.items())}
        for offset in range(first, report.copied_end):
            record = records.get((partition, offset))
            is_replaced = record and topic in self.compacted and last_offsets.get(record[0], -1) > offset
            assert found.get(offset) == record or (is_replaced and offset not in found), (
                f'{key} has {found.get(offset)} instead of {record} at offset {offset}, but is {report.line}'
            )
        self.checked_ends[key] = max(first, report.copied_end)

    def check_offsets(self, key, report, offsets):
        time_ms = int(re.search(r' offsets=(\d+)', report.line)[1])
        assert time_ms > 0, report.line
        for group, offset in self.history.at(key, time_ms).items():
            copied = offsets.get((group, key), -1)
            assert copied >= offset, (
                f'group {group} had offset {offset} in {key}, and its copy has {copied}, but is {report.line}'
            )

    def check(self, reports, records, offsets):
        """Checks each new report of the topics that are `following`.

        records  {topic: {(partition, offset): (key, value)}} for the source.
        offsets  {(group, (topic, partition)): offset}, as read on the destination after the reports.
        """
        troubled = {topic for (topic, _), report in reports.items() if report.state != 'following'}
        for key, report in reports.items():
            if key[0] not in troubled and self.checked_lines.get(key) != report.line:
                self.check_records(key, report, records[key[0]])
                self.check_offsets(key, report, offsets)
                self.checked_lines[key] = report.line
                self.report_count += 1
