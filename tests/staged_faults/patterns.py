"""Generates the traffic of topics: daily and weekly patterns, and eight days of records that follow them."""

import bisect
import collections
import dataclasses
import functools
import itertools
import math
import random
import struct

from tests.support.record_batch_builder import crc32c, varint

MINUTE, HOUR, DAY, WEEK = 60, 3600, 86400, 7 * 86400
PAST_S = 8 * DAY
STEP_S = 15 * MINUTE  # The daily curve changes in steps of this length.
MAX_BATCH_RECORDS = 1024

Batch = collections.namedtuple('Batch', 'first_s last_s count data')


@functools.cache
def noise(*key):
    return random.Random(repr(key)).uniform(-1, 1)


@dataclasses.dataclass
class Pattern:
    """Records per second over time. Each rate lasts a whole minute.

    The rate is `peak` at noon of a weekday, and is multiplied by `night` at midnight and by `weekend` on two days of
    seven. In each `period_s`, a window of about `window_s` multiplies it by `inside`, and the rest by `outside`. The
    window begins up to `jitter_s` late. `anomaly` is (from, to, factor) for an event that happened once.
    """

    seed: int
    peak: float
    night: float = 1
    weekend: float = 1
    period_s: int = DAY
    window_s: float = 0
    jitter_s: float = 0
    inside: float = 1
    outside: float = 1
    anomaly: tuple = (0, 0, 1)
    origin: int = 0  # The Unix time at which a week, and a period, begins.
    noon_s: float = 0

    def window(self, number):
        begin = self.origin + number * self.period_s + abs(noise(self.seed, 'begin', number)) * self.jitter_s
        variation = 0.15 if self.jitter_s else 0  # A job takes as long as its work, but an office closes on time.
        return begin, begin + self.window_s * (1 + variation * noise(self.seed, 'length', number))

    def rate(self, at):
        at -= at % MINUTE
        day, step = (at - self.origin) // DAY, at // STEP_S
        daylight = (1 + math.cos(2 * math.pi * (step * STEP_S - self.origin - self.noon_s) / DAY)) / 2
        rate = self.peak * (self.night + (1 - self.night) * daylight) * (self.weekend if day % 7 >= 5 else 1)
        rate *= (1 + 0.15 * noise(self.seed, 'day', day)) * (1 + 0.1 * noise(self.seed, 'step', step))
        begin, end = self.window((at - self.origin) // self.period_s)
        rate *= self.inside if begin <= at < end else self.outside
        return rate * (self.anomaly[2] if self.anomaly[0] <= at < self.anomaly[1] else 1)


def log_uniform(rng, low, high):
    return low * (high / low) ** rng.random()


# For each kind of healthy topic: the range of its peak rate, and a function that draws its other fields.
KINDS = {
    'steady': (0.3, 5, lambda r: {'night': r.choice([1, r.uniform(0.17, 1)]), 'weekend': r.uniform(0.4, 1)}),
    'office': (0.3, 2, lambda r: {'window_s': r.randint(8, 11) * HOUR, 'outside': r.choice([0, 0.02]), 'weekend': 0}),
    'quiet weekend': (0.2, 1, lambda r: {'period_s': WEEK, 'window_s': 2 * DAY, 'inside': r.choice([0, 0.02])}),
    'nightly pause': (0.2, 1, lambda r: job(r, DAY, 15, 90, inside=0)),
    'nightly job': (1, 10, lambda r: job(r, DAY, 10, 180, weekend=r.choice([0, 1, 1]), outside=0)),
    'nightly peak': (0.05, 0.5, lambda r: job(r, DAY, 10, 90, inside=r.uniform(10, 40))),
    'weekly peak': (0.05, 0.5, lambda r: job(r, WEEK, 30, 180, inside=r.uniform(10, 40))),
    'hourly job': (0.5, 5, lambda r: job(r, r.choice([1, 1, 4, 6]) * HOUR, 2, 12, outside=0)),
    'bursts': (0.3, 3, lambda r: job(r, 47 * MINUTE, 4, 8, jitter_s=37 * MINUTE, outside=0)),
    'sparse': (1 / HOUR, 1 / MINUTE, lambda r: {'night': 0.3}),
}


def job(rng, period_s, shortest_minutes, longest_minutes, **fields):
    window_s = log_uniform(rng, shortest_minutes, longest_minutes) * MINUTE
    return {'period_s': period_s, 'window_s': window_s, 'jitter_s': rng.uniform(0.5, 5) * MINUTE, **fields}


def draw(rng, kind, now, horizon_s):
    """Returns a pattern at any point of its week. Most windows open or close around `now`, up to the horizon."""
    *peaks, fields = KINDS[kind]
    pattern = Pattern(rng.getrandbits(32), log_uniform(rng, *peaks), noon_s=rng.uniform(0, DAY), **fields(rng))
    if pattern.window_s and rng.random() < 0.7:
        edge_s = rng.randrange(WEEK // pattern.period_s) * pattern.period_s + rng.choice([0, pattern.window_s])
        origin = now + rng.uniform(-10 * MINUTE, horizon_s) - edge_s
    else:
        origin = now - rng.uniform(0, WEEK)
    pattern.origin = int(origin // MINUTE * MINUTE)
    if kind == 'steady' and rng.random() < 0.4:
        begin = now - rng.uniform(HOUR, PAST_S)
        pattern.anomaly = begin, begin + rng.uniform(3, 40) * MINUTE, rng.choice([0, 0, rng.uniform(3, 10)])
    return pattern


@functools.cache
def records_at(level):
    """Returns the times, the bytes and the end positions of records that arrive at random, 1.05 ** level a second."""
    rng, rate = random.Random(level), 1.05**level
    count = min(MAX_BATCH_RECORDS - 1, int(rate * STEP_S)) if rate > 1 / MINUTE else 0
    gaps = [rng.expovariate() for _ in range(count)]
    scale_ms = count and 1000 * count / rate / sum(gaps)  # Many batches reuse these gaps, so their mean must be exact.
    times_ms = [int(time * scale_ms) for time in itertools.accumulate(gaps, initial=0)]
    # Each value has the sequence number 0 and no mark.
    records = [b'\0' + varint(ms) + varint(i) + b'\1\x0a' + bytes(6) for i, ms in enumerate(times_ms)]
    records = [varint(len(record)) + record for record in records]
    return times_ms, b''.join(records), list(itertools.accumulate(map(len, records)))


def spans(pattern, now):
    """Returns (from, to, rate) for the past before `now`, without the times of silence."""
    minutes = range(int(now - PAST_S) // MINUTE * MINUTE, int(now), MINUTE)
    runs = ((rate, list(run)) for rate, run in itertools.groupby(minutes, pattern.rate))
    return [(run[0], min(run[-1] + MINUTE, now), rate) for rate, run in runs if rate]


def batches(rng, past, share):
    """Yields the batches of a partition that gets a share of the rates."""
    for at, end, rate in past:
        times_ms, records, ends = records_at(round(math.log(rate * share, 1.05)))
        while (at := at + rng.expovariate(rate * share)) < end:
            count, first_ms = bisect.bisect(times_ms, (end - at) * 1000), int(at * 1000)
            header = struct.pack('>hiqqqhii', 0, count - 1, first_ms, first_ms + times_ms[count - 1], -1, -1, -1, count)
            body = header + records[: ends[count - 1]]
            data = struct.pack('>qiibI', 0, 9 + len(body), -1, 2, crc32c(body)) + body
            yield Batch(at, at + times_ms[count - 1] / 1000, count, data)
            at = end if count < len(times_ms) else at + times_ms[-1] / 1000
