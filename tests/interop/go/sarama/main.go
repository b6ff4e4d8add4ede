// Checks that records from Sarama 1.45.0, which sends -1 as a batch's maximum timestamp, survive retention and are
// found by time, as on Apache Kafka 4.4.0. The broker needs a short log.retention.check.interval.ms.
//
// Usage: sarama HOST:PORT
package main

import (
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
)

const recordsPerCodec = 4

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(what string, actual, expected int64) {
	if actual != expected {
		log.Fatalf("%s is %d, expected %d", what, actual, expected)
	}
}

func newConfig(codec sarama.CompressionCodec) *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V3_6_0_0
	config.Producer.Compression = codec
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Retry.Max = 100
	return config
}

// produce sends records whose timestamps are one second apart.
func produce(topic string, codec sarama.CompressionCodec, first time.Time) {
	producer := must(sarama.NewSyncProducer(os.Args[1:], newConfig(codec)))
	var messages []*sarama.ProducerMessage
	for i := range recordsPerCodec {
		messages = append(messages, &sarama.ProducerMessage{
			Topic: topic, Value: sarama.StringEncoder("value"), Timestamp: first.Add(time.Duration(i) * time.Second)})
	}
	check(producer.SendMessages(messages))
	check(producer.Close())
}

// produceWithMaximum sends one record with a complete batch header, as other clients do.
func produceWithMaximum(client sarama.Client, topic string, at time.Time) {
	request := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: 30000}
	request.AddBatch(topic, 0, &sarama.RecordBatch{Version: 2, ProducerID: -1, FirstTimestamp: at, MaxTimestamp: at,
		Records: []*sarama.Record{{Value: []byte("old")}}})
	response := must(must(client.Leader(topic, 0)).Produce(request))
	expect("the produce error code", int64(response.GetBlock(topic, 0).Err), 0)
}

func waitForLogStart(client sarama.Client, topic string, expected int64) {
	for range 600 {
		if offset, err := client.GetOffset(topic, 0, sarama.OffsetOldest); err == nil && offset == expected {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	log.Fatalf("the log start offset of %s did not reach %d", topic, expected)
}

func main() {
	const topic, control = "interop-sarama", "interop-sarama-control"
	client := must(sarama.NewClient(os.Args[1:], newConfig(sarama.CompressionNone)))
	admin := must(sarama.NewClusterAdminFromClient(client))
	start := time.Now().Add(-time.Minute).Truncate(time.Second)
	for _, name := range []string{topic, control} {
		check(admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
		waitForLogStart(client, name, 0)
		produceWithMaximum(client, name, start.Add(-2*time.Hour))
	}
	var count int64
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		produce(topic, codec, start.Add(time.Duration(count)*time.Second))
		count += recordsPerCodec
	}

	// The control topic holds only the old record, so its deletion shows that retention has run.
	hour := "3600000"
	for _, name := range []string{topic, control} {
		check(admin.AlterConfig(sarama.TopicResource, name, map[string]*string{"retention.ms": &hour}, false))
	}
	waitForLogStart(client, control, 1)
	expect("the log start offset", must(client.GetOffset(topic, 0, sarama.OffsetOldest)), 0)

	records := must(must(sarama.NewConsumerFromClient(client)).ConsumePartition(topic, 0, 1)).Messages()
	for i := range count {
		timestamp := start.UnixMilli() + 1000*i
		expect("the offset found by time", must(client.GetOffset(topic, 0, timestamp)), 1+i)
		expect("the consumed timestamp", (<-records).Timestamp.UnixMilli(), timestamp)
	}
	testTransactions(admin)
}
