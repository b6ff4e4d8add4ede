package main

import (
	"os"

	"github.com/IBM/sarama"
)

// testTransactions aborts the second of three transactions. The first two also commit an offset.
func testTransactions(admin sarama.ClusterAdmin) {
	const name = "interop-sarama-transactions"
	check(admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	config := newConfig(sarama.CompressionNone)
	config.Producer.Idempotent = true
	config.Producer.Transaction.ID = name
	config.Net.MaxOpenRequests = 1
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	producer := must(sarama.NewSyncProducer(os.Args[1:], config))
	for i, end := range []func() error{producer.CommitTxn, producer.AbortTxn, producer.CommitTxn} {
		check(producer.BeginTxn())
		check(producer.SendMessages([]*sarama.ProducerMessage{{Topic: name, Value: sarama.ByteEncoder{byte(i)}}}))
		if i < 2 {
			check(producer.AddMessageToTxn(&sarama.ConsumerMessage{Topic: name, Offset: int64(i)}, name, nil))
		}
		check(end())
	}
	records := must(must(sarama.NewConsumer(os.Args[1:], config)).ConsumePartition(name, 0, 0)).Messages()
	expect("the first committed value", int64((<-records).Value[0]), 0)
	expect("the second committed value", int64((<-records).Value[0]), 2)
	expect("the committed offset", must(admin.ListConsumerGroupOffsets(name, nil)).GetBlock(name, 0).Offset, 1)
}
