"""Encodes and decodes v2 record batches (KIP-98), including batches whose header contradicts their records."""
import gzip
import struct

from tests.support.downloads import cramjam, crc32c
from tests.support.protocol_codec import DecodeError, Reader, uvarint

NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
CODEC_MASK, LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 0x07, 0x08, 0x10, 0x20
PREFIX = struct.Struct('>qiibI')  # The first fields of a batch: base offset, length, leader epoch, magic and CRC.
LENGTH_END = 12  # The position just after the batch length field, which counts the bytes that follow it.
HEADER = struct.Struct('>hiqqqhii')
HEADER_FIELDS = ('Attributes', 'LastOffsetDelta', 'BaseTimestamp', 'MaxTimestamp', 'ProducerId', 'ProducerEpoch',
                 'BaseSequence', 'RecordCount')
XERIAL_HEADER = b'\x82SNAPPY\0' + struct.pack('>ii', 1, 1)


def compress(codec, data, xerial):
    if codec == GZIP:
        return gzip.compress(data, mtime=0)
    if codec == SNAPPY:
        block = bytes(cramjam.snappy.compress_raw(data))
        return XERIAL_HEADER + struct.pack('>i', len(block)) + block if xerial else block
    if codec == LZ4:
        compressor = cramjam.lz4.Compressor(block_linked=False)  # Kafka accepts only independent LZ4 blocks.
        compressor.compress(data)
        return bytes(compressor.finish())
    return bytes(cramjam.zstd.compress(data)) if codec == ZSTD else data


def decompress(codec, data):
    if codec == SNAPPY and data.startswith(XERIAL_HEADER):
        reader, out = Reader(data), b''
        reader.seek(len(XERIAL_HEADER))
        while reader.tell() < len(data):
            out += bytes(cramjam.snappy.decompress_raw(reader.take(reader.number('int32'))))
        return out
    return bytes((bytes, gzip.decompress, cramjam.snappy.decompress_raw, cramjam.lz4.decompress, cramjam.zstd.decompress)[codec](data))


def varint(value):
    return uvarint(value << 1 ^ value >> 63)


def read_varint(reader):
    value = reader.uvarint()
    return value >> 1 ^ -(value & 1)


def sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def read_sized(reader):
    size = read_varint(reader)
    return None if size < 0 else reader.take(size)


def new_batch(records, codec):
    """Returns a valid batch without a producer id. A record is a dict of Timestamp, Key, Value and Headers."""
    return dict(BaseOffset=0, PartitionLeaderEpoch=-1, Magic=2, CrcValid=True, Attributes=codec, LastOffsetDelta=len(records) - 1,
                BaseTimestamp=records[0]['Timestamp'], MaxTimestamp=max(record['Timestamp'] for record in records),
                ProducerId=-1, ProducerEpoch=-1, BaseSequence=-1, RecordCount=len(records),
                Entries=[dict(record, OffsetDelta=i) for i, record in enumerate(records)])


def encode_batch(batch):
    """Encodes the dict `batch` as a v2 record batch. Its optional key 'Payload' replaces the encoded records, and
    'Xerial' selects the Java client's snappy framing.
    """
    records = b''.join(
        sized(b'\0' + varint(record['Timestamp'] - batch['BaseTimestamp']) + varint(record['OffsetDelta']) + sized(record['Key'])
              + sized(record['Value']) + varint(len(record['Headers'])) + b''.join(sized(k) + sized(v) for k, v in record['Headers']))
        for record in batch['Entries'])
    body = HEADER.pack(*(batch[name] for name in HEADER_FIELDS))
    body += batch.get('Payload') or compress(batch['Attributes'] & CODEC_MASK, records, batch.get('Xerial'))
    return PREFIX.pack(batch['BaseOffset'], PREFIX.size - LENGTH_END + len(body), batch['PartitionLeaderEpoch'], batch['Magic'],
                       crc32c.crc32c(body) ^ (not batch['CrcValid'])) + body


def decode_records(data, base_timestamp):
    reader, records = Reader(data), []
    while reader.tell() < len(data):
        record = Reader(read_sized(reader))
        records.append(dict(Attributes=record.number('int8'), Timestamp=base_timestamp + read_varint(record),
                            OffsetDelta=read_varint(record), Key=read_sized(record), Value=read_sized(record),
                            Headers=[(read_sized(record), read_sized(record)) for _ in range(read_varint(record))]))
        record.expect_end()
    return records


def decode_batches(data):
    """Returns the whole batches in a Fetch response. A partial batch at the end is dropped, as consumers drop it."""
    batches = []
    while len(data) >= PREFIX.size:
        offset, length, epoch, magic, crc = PREFIX.unpack_from(data)
        if len(data) < LENGTH_END + length:
            break
        body, data = data[PREFIX.size:LENGTH_END + length], data[LENGTH_END + length:]
        batch = dict(zip(HEADER_FIELDS, HEADER.unpack_from(body)), BaseOffset=offset, PartitionLeaderEpoch=epoch, Magic=magic,
                     CrcValid=crc == crc32c.crc32c(body))
        try:
            batch['Entries'] = decode_records(decompress(batch['Attributes'] & CODEC_MASK, body[HEADER.size:]), batch['BaseTimestamp'])
        except (DecodeError, cramjam.DecompressionError, OSError, EOFError) as error:
            batch['Entries'] = 'undecodable: %s' % error
        batches.append(batch)
    return batches
