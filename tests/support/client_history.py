"""Checks producer histories (client_history_producer.c) and consumer histories against the final log contents. Anomaly
names follow Jepsen's Kafka workload where possible.

lost-write            An acknowledged record is missing, and a later offset was read.
unseen                An acknowledged record is missing from the end of the log.
wrong-offset          A record is stored at a different offset than was acknowledged.
inconsistent-offsets  One offset had two values.
duplicate             One value is stored at two offsets.
phantom               A consumed record was never sent to that partition.
G1a                   A record was consumed although its write definitely failed.
lost-read             A consumed record is missing from the final log.
nonmonotonic-send     A producer's later record was acknowledged at a lower offset.
reordered             A producer's records are stored out of order.
nonmonotonic-poll     A consumer's offset moved backwards.
poll-skip             A consumer skipped a record.
hole                  The final log has an offset gap.

duplicate, nonmonotonic-send and reordered apply only to idempotent producers.
"""

ANOMALIES = ('lost-write', 'unseen', 'wrong-offset', 'inconsistent-offsets', 'duplicate', 'phantom', 'G1a', 'lost-read',
             'nonmonotonic-send', 'reordered', 'nonmonotonic-poll', 'poll-skip', 'hole')
MAX_EXAMPLES = 10


class Writer:
    """The parsed history of one producer. Record values have the form NAME:NUMBER."""

    def __init__(self, name, lines, idempotent=True):
        self.name = name
        self.idempotent = idempotent
        self.sent = {}    # Maps a record value to (sequence number, partition).
        self.acked = {}   # Maps a record value to its offset, which is negative if unknown.
        self.failed = set()
        self.unknown = set()
        self.ok_times = []
        for line in lines:
            kind, number, partition, *rest = line.split(' ')
            value = '%s:%s' % (name, number)
            if kind == 'send':
                self.sent[value] = (int(number), int(partition))
            elif kind == 'ok':
                self.acked[value] = int(rest[0])
                self.ok_times.append(int(rest[1]) / 1e6)
            elif kind == 'fail':
                self.failed.add(value)
            elif kind == 'info':
                self.unknown.add(value)
            else:
                raise ValueError('writer %s: %s' % (name, line))


def parse_reads(lines):
    """Parses "PARTITION OFFSET VALUE" lines into [(partition, offset, value)]."""
    rows = (line.split(' ', 2) for line in lines)
    return [(int(partition), int(offset), value) for partition, offset, value in rows]


class Checker:
    def __init__(self, writers, readers, final):
        self.writers = writers
        self.readers = readers  # Maps a consumer name to [(partition, offset, value)].
        self.final = final      # The final log contents, as [(partition, offset, value)].
        self.found = {}
        self.sent = {}
        for writer in writers:
            self.sent.update({value: (writer, *where) for value, where in writer.sent.items()})
        self.stored = {(partition, offset): value for partition, offset, value in final}
        self.offsets = {}
        for partition, offset, value in final:
            self.offsets.setdefault((partition, value), []).append(offset)

    def report(self, anomaly, details, *values):
        assert anomaly in ANOMALIES
        self.found.setdefault(anomaly, []).append(details % values)

    def check_reads(self):
        """Checks that consumers agree on each offset, and that each record was sent, not rejected, and retained."""
        seen = {}
        all_reads = dict(self.readers, final=self.final)
        for name, rows in all_reads.items():
            for partition, offset, value in rows:
                first = seen.setdefault((partition, offset), value)
                if first != value:
                    self.report('inconsistent-offsets', '%d@%d: %s, and %s for %s', partition, offset, first, value, name)
        for (partition, offset), value in seen.items():
            writer, _, sent_to = self.sent.get(value, (None, None, None))
            if writer is None or sent_to != partition:
                self.report('phantom', '%d@%d: %s', partition, offset, value)
            elif value in writer.failed:
                self.report('G1a', '%d@%d: %s', partition, offset, value)
            if (partition, offset) not in self.stored:
                self.report('lost-read', '%d@%d: %s', partition, offset, value)
        return seen

    def check_acked(self, seen):
        highest = {}
        for partition, offset in seen:
            highest[partition] = max(highest.get(partition, -1), offset)
        for writer in self.writers:
            for value, offset in writer.acked.items():
                partition = writer.sent[value][1]
                offsets = self.offsets.get((partition, value), ())
                if not offsets:
                    beyond = highest.get(partition, -1) > offset
                    self.report('lost-write' if beyond else 'unseen', '%d@%d: %s', partition, offset, value)
                elif offset >= 0 and offset not in offsets:
                    self.report('wrong-offset', '%s: acknowledged at %d@%d, stored at %s', value, partition, offset, offsets)

    def check_order(self):
        for writer in (writer for writer in self.writers if writer.idempotent):
            last = {}
            for value, (_, partition) in sorted(writer.sent.items(), key=lambda item: item[1]):
                offset = writer.acked.get(value)
                if offset is not None and offset >= 0:
                    if offset <= last.get(partition, -1):
                        self.report('nonmonotonic-send', '%s: at %d@%d after %d', value, partition, offset, last[partition])
                    last[partition] = offset
        last = {}
        for (partition, value), offsets in self.offsets.items():
            writer, number, _ = self.sent.get(value, (None, None, None))
            if writer is None or not writer.idempotent:
                continue
            if len(offsets) > 1:
                self.report('duplicate', '%s: at %d@%s', value, partition, offsets)
        for partition, offset, value in sorted(self.final):
            writer, number, _ = self.sent.get(value, (None, None, None))
            if writer is None or not writer.idempotent:
                continue
            before = last.get((writer.name, partition), -1)
            if number < before:
                self.report('reordered', '%s: at %d@%d after number %d', value, partition, offset, before)
            last[writer.name, partition] = max(number, before)

    def check_polls(self):
        for name, rows in dict(self.readers, final=self.final).items():
            last = {}
            for partition, offset, value in rows:
                before = last.get(partition)
                last[partition] = offset
                if before is None:
                    continue
                if offset <= before:
                    self.report('nonmonotonic-poll', '%s: %d@%d after %d', name, partition, offset, before)
                elif name == 'final':
                    for missing in range(before + 1, offset):
                        self.report('hole', '%d@%d', partition, missing)
                else:
                    for missing in range(before + 1, offset):
                        if (partition, missing) in self.stored:
                            self.report('poll-skip', '%s: %d@%d, from %d to %d', name, partition, missing, before, offset)

    def verify(self):
        seen = self.check_reads()
        self.check_acked(seen)
        self.check_order()
        self.check_polls()
        return self.found


def verify(writers, readers, final):
    """Returns {anomaly: [description]}, which is empty for a valid history."""
    return Checker(writers, readers, final).verify()


def explain(found):
    lines = []
    for anomaly in ANOMALIES:
        details = found.get(anomaly, ())
        lines += ['%s (%d)' % (anomaly, len(details))] * bool(details) + ['    ' + detail for detail in details[:MAX_EXAMPLES]]
    return '\n'.join(lines)
