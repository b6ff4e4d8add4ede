"""A blocking member of a share group (KIP-932), on top of retrying_client.Client."""
import struct

from tests.support.retrying_client import Retry, require_success

FIND_COORDINATOR, SHARE_GROUP_HEARTBEAT, SHARE_FETCH = 10, 76, 78
ACCEPT = 1
# INVALID_RECORD_STATE, SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH, FENCED_STATE_EPOCH and FENCED_LEADER_EPOCH
SESSION_ERRORS = 121, 122, 123, 124, 74


def compact(data, count=None):
    """Encodes a string, or an array of `count` encoded items."""
    value, prefix = (len(data) if count is None else count) + 1, b''
    while value >= 0x80:
        value, prefix = value >> 7, prefix + bytes([value & 0x7f | 0x80])
    return prefix + bytes([value]) + data


def take_length(response):
    value = shift = 0
    while (byte := response.take('B')) >= 0x80:
        value, shift = value | (byte & 0x7f) << shift, shift + 7
    return max((value | byte << shift) - 1, 0)


def take_bytes(response):
    return response.take('%ds' % take_length(response))


def take_error(response):
    error = require_success(response.take('h'), *SESSION_ERRORS)
    if error:
        raise Retry('error %d' % error)
    take_bytes(response)


class ShareConsumer:
    """Accepts every record of one partition. It keeps the offsets that it has received, and those whose acceptance was confirmed."""

    def __init__(self, client, group, topic, partition):
        self.client, self.group, self.topic, self.partition = client, group.encode(), topic, partition
        self.identity = b'\0' + compact(self.group) + compact(b'member-%d' % partition)
        self.received, self.accepted = set(), set()
        self.topic_id = client.retry(self.join)

    def join(self):
        """The first assignment initializes the group's state. Returns the topic id."""
        found = self.client.conn().request(FIND_COORDINATOR, 0, struct.pack('>h', len(self.group)) + self.group)
        require_success(found.take('h'))
        body = self.identity + bytes(5) + compact(compact(self.topic.encode()), 1) + b'\0'
        response = self.client.conn(found.take('i')).request(SHARE_GROUP_HEARTBEAT, 1, body)
        response.take('xi'), take_error(response), take_bytes(response)
        if response.take('8xb') < 0 or take_length(response) == 0:
            raise Retry('the member has no assignment')
        return response.take('16s')

    def fetch(self, epoch, ranges):
        """Accepts `ranges`, and returns the (first, last) offsets of the next ones."""
        acknowledgements = compact(b''.join(struct.pack('>qqBBx', *pair, 2, ACCEPT) for pair in ranges), len(ranges))
        topics = compact(self.topic_id + compact(struct.pack('>i', self.partition) + acknowledgements + b'\0', 1) + b'\0', 1)
        body = self.identity + struct.pack('>6i', epoch, 200, 1, 1 << 20, 500, 500) + topics + b'\1\0'
        response = self.client.conn(self.client.leader(self.topic, self.partition)).request(SHARE_FETCH, 1, body)
        response.take('xi'), take_error(response), response.take('i')
        if take_length(response) == 0:
            return []
        response.take('16sxi'), take_error(response), take_error(response), response.take('iix'), take_bytes(response)
        self.accepted.update(offset for first, last in ranges for offset in range(first, last + 1))
        return [response.take('qq3x') for _ in range(take_length(response))]

    def poll(self, wanted):
        """Fetches until the offsets `wanted` have arrived, or nothing more does. The last records stay acquired."""
        def attempt():
            self.client.close()
            epoch, ranges = 0, []
            while not wanted <= self.received and (epoch < 2 or ranges):
                epoch, ranges = epoch + 1, self.fetch(epoch, ranges)
                offsets = {offset for first, last in ranges for offset in range(first, last + 1)}
                assert not offsets & self.accepted, 'accepted records were delivered again: %s' % sorted(offsets & self.accepted)
                self.received |= offsets
        self.client.retry(attempt)
        return wanted <= self.received
