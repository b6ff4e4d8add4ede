"""What a user would write in place of `topic produce`: python_peer.py BROKER TOPIC [AVRO_SCHEMA] < INPUT

Without a schema, the input is the JSON of `topic consume`.
"""

import io
import json
import sys

import fastavro
from confluent_kafka import Producer

FIRST_SCHEMA_PREFIX = b'\0\0\0\0\1'


def main(broker, topic, schema_text=None):
    producer = Producer({'bootstrap.servers': broker, 'queue.buffering.max.messages': 0})
    schema = schema_text and fastavro.parse_schema(json.loads(schema_text))
    for line in sys.stdin.buffer:
        record = json.loads(line)
        if schema:
            value = io.BytesIO()
            fastavro.schemaless_writer(value, schema, record)
            producer.produce(topic, FIRST_SCHEMA_PREFIX + value.getvalue())
        else:
            producer.produce(topic, record['value'], record['key'], timestamp=record['timestamp_ms'])
    assert producer.flush(60) == 0


if __name__ == '__main__':
    main(*sys.argv[1:])
