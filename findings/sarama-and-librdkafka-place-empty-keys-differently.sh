#!/usr/bin/env bash
# Sarama 1.45.2 documents NewConsistentCRCHashPartitioner as compatible with consistent_random, the default of librdkafka
# (confluent-kafka 2.12.2). They agree on ordinary keys, but not on the empty key: Sarama hashes it, and librdkafka spreads it like a
# null key, although its own murmur2_random and fnv1a_random hash it. Records with that key are then neither ordered nor compacted
# together. The expected output at the end lists the partitions, of four, that 200 records with one key went to.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
python3 -m venv venv
venv/bin/pip install -q --disable-pip-version-check confluent-kafka==2.12.2
venv/bin/python - >seen <<'PYTHON'
from confluent_kafka import Producer

for name, key in ('consistent_random', 'a'), ('consistent_random', ''), ('murmur2_random', ''), ('fnv1a_random', ''):
    producer = Producer({'test.mock.num.brokers': 1, 'partitioner': name, 'sticky.partitioning.linger.ms': 0, 'log_level': 0})
    used = set()
    for _ in range(200):
        producer.produce('t', 'v', key, on_delivery=lambda error, record: used.add(error or record.partition()))
    producer.flush()
    print('librdkafka %s "%s": %s' % (name, key, sorted(used)))
PYTHON
cat >main.go <<'GO'
package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"
)

func main() {
	partitioner := sarama.NewConsistentCRCHashPartitioner("t")
	for _, key := range []string{"a", ""} {
		used := map[int32]bool{}
		for range 200 {
			partition, _ := partitioner.Partition(&sarama.ProducerMessage{Key: sarama.StringEncoder(key)}, 4)
			used[partition] = true
		}
		fmt.Printf("Sarama %q: %v\n", key, slices.Sorted(maps.Keys(used)))
	}
}
GO
go mod init finding
go get github.com/IBM/sarama@v1.45.2
CGO_ENABLED=0 go run . >>seen
cat seen
diff - seen <<'EXPECTED' || { echo 'the behaviour has changed'; exit 1; }
librdkafka consistent_random "a": [3]
librdkafka consistent_random "": [0, 1, 2, 3]
librdkafka murmur2_random "": [1]
librdkafka fnv1a_random "": [3]
Sarama "a": [3]
Sarama "": [0]
EXPECTED
