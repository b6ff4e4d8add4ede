"""Builds v2 record batches (KIP-98) for tests and benchmarks."""
import ctypes
import gzip
import os
import struct
import time

ISAL = ctypes.CDLL('libisal.so.2')


def crc32c(data):
    return ~ISAL.crc32_iscsi(bytes(data), len(data), -1) & 0xffffffff


def varint(value):
    value *= 2
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7f | 0x80)
        value >>= 7
    return bytes(out) + bytes([value])


def batch_of(values, transactional_producer=None, idempotent_producer=None, keys=None, timestamp_ms=None, headers=None, is_gzip=False,
             base_sequence=0, step_ms=0):
    """Returns a batch with one record for each byte string in `values`. A producer is (id, epoch). The timestamps are `step_ms` apart."""
    records = bytearray()
    pairs = (headers or {}).items()
    header_bytes = varint(len(pairs)) + b''.join(varint(len(part)) + part for pair in pairs for part in pair)
    for i, value in enumerate(values):
        key = varint(len(keys[i])) + keys[i] if keys else b'\1'
        record = b'\0' + varint(i * step_ms) + varint(i) + key + varint(len(value)) + value + header_bytes
        records += varint(len(record)) + record
    now = timestamp_ms or int(time.time() * 1000)
    count = len(values)
    producer = transactional_producer or idempotent_producer
    attributes, producer = 0x10 if transactional_producer else 0, (*producer, base_sequence) if producer else (-1, -1, -1)
    if is_gzip:
        attributes, records = attributes | 1, gzip.compress(records)
    body = struct.pack('>hiqqqhii', attributes, count - 1, now, now + (count - 1) * step_ms, *producer, count) + records
    return struct.pack('>qiibI', 0, 9 + len(body), -1, 2, crc32c(body)) + body


def batch(count, size):
    """A batch of `count` records with random values of `size` bytes."""
    return batch_of([os.urandom(size) for _ in range(count)])
