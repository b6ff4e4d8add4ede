"""Usage: deserialize.py REGISTRY_URL AVRO_HEX PROTOBUF_HEX JSON_HEX. Prints each value as confluent-kafka reads it.

The working directory has order.pb, a descriptor set with the message Order."""
import json
import pathlib
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

registry, context = SchemaRegistryClient({'url': sys.argv[1]}), SerializationContext('orders', MessageField.VALUE)
avro, protobuf, plain = map(bytes.fromhex, sys.argv[2:])
files = descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path('order.pb').read_bytes()).file
for value in (AvroDeserializer(registry)(avro, context),
              json_format.MessageToDict(ProtobufDeserializer(message_factory.GetMessages(files)['shop.Order'])(protobuf, context)),
              JSONDeserializer(None, schema_registry_client=registry)(plain, context)):
    print(json.dumps(value, default=str))
