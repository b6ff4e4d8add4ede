package main

import (
	"context"
	"log"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// testTransactions copies one record in an aborted transaction, and again in a committed one.
func testTransactions(ctx context.Context, address string, producer *kgo.Client) {
	const input, output = "interop-franz-go-input", "interop-franz-go-output"
	admin := kadm.NewClient(producer)
	_, err := admin.CreateTopics(ctx, 1, 1, nil, input, output)
	check(err, "create topics")
	check(producer.ProduceSync(ctx, &kgo.Record{Topic: input}).FirstErr(), "produce")
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(address), kgo.TransactionalID(output), kgo.ConsumerGroup(output),
		kgo.ConsumeTopics(input), kgo.RequireStableFetchOffsets())
	check(err, "session")
	defer session.Close()
	for _, value := range []string{"aborted", "committed"} {
		check(session.PollFetches(ctx).Err(), "poll")
		check(session.Begin(), "begin")
		check(session.ProduceSync(ctx, &kgo.Record{Topic: output, Value: []byte(value)}).FirstErr(), "produce in a transaction")
		_, err = session.End(ctx, value == "committed")
		check(err, "end")
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(output), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	check(err, "consumer")
	defer consumer.Close()
	var values []string
	for len(values) == 0 {
		fetches := consumer.PollFetches(ctx)
		check(fetches.Err(), "poll the output")
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	if !slices.Equal(values, []string{"committed"}) {
		log.Fatalf("read_committed returned %v", values)
	}
}
