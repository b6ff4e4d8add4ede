// Sarama, franz-go and kafka-go with their default settings. tests/default_clients/clients.py describes the input and the output.
//
// Usage: client sarama|franz-go|kafka-go produce|consume BOOTSTRAP TOPIC
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

var brokers, topic = strings.Split(os.Args[3], ","), os.Args[4]

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func forEachInput(send func(value string)) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		send(lines.Text())
	}
}

// untilEndOfInput returns a context that is cancelled when stdin closes.
func untilEndOfInput() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		must(io.ReadAll(os.Stdin))
		cancel()
	}()
	return ctx
}

func printResult(value any, err error) {
	if err == nil {
		fmt.Println("acknowledged", value)
	} else {
		fmt.Printf("failed %s %q\n", value, err)
	}
}

func printError(err error) {
	if err != nil {
		fmt.Printf("error %q\n", err)
	}
}

func printRecord(value []byte, partition int, offset int64) {
	fmt.Println("received", string(value), partition, offset)
}

func produceWithSarama() {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // This only shows the acknowledgements to the application.
	producer := must(sarama.NewAsyncProducer(brokers, config))
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				printResult(message.Value, nil)
			case failure := <-producer.Errors():
				printResult(failure.Msg.Value, failure.Err)
			}
		}
	}()
	forEachInput(func(value string) {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(value), Value: sarama.StringEncoder(value)}
	})
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		printRecord(message.Value, int(message.Partition), message.Offset)
		session.MarkMessage(message, "")
	}
	return nil
}

func consumeWithSarama() {
	group := must(sarama.NewConsumerGroup(brokers, topic, sarama.NewConfig()))
	for ctx := untilEndOfInput(); ctx.Err() == nil; {
		if err := group.Consume(ctx, []string{topic}, saramaHandler{}); err != nil {
			printError(err)
			time.Sleep(time.Second)
		}
	}
	printError(group.Close())
}

func produceWithFranzGo() {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...)))
	forEachInput(func(value string) {
		record := &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { printResult(value, err) })
	})
}

func consumeWithFranzGo() {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic)))
	defer client.Close()
	for ctx := untilEndOfInput(); ctx.Err() == nil; {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { printError(err) })
		fetches.EachRecord(func(record *kgo.Record) { printRecord(record.Value, int(record.Partition), record.Offset) })
	}
}

func produceWithKafkaGo() {
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic}
	forEachInput(func(value string) {
		// WriteMessages waits up to a second for a full batch, so each record gets a goroutine, as in a web server.
		go func() {
			printResult(value, writer.WriteMessages(context.Background(), kafka.Message{Key: []byte(value), Value: []byte(value)}))
		}()
	})
}

func consumeWithKafkaGo() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: topic, Topic: topic, ErrorLogger: kafka.LoggerFunc(log.Printf)})
	// ReadMessage would wait for a commit after each record, and drop the record if that fails.
	var uncommitted []kafka.Message
	var committedAt time.Time
	for ctx := untilEndOfInput(); ctx.Err() == nil; {
		message, err := reader.FetchMessage(ctx)
		if err != nil {
			printError(err)
			continue
		}
		printRecord(message.Value, message.Partition, message.Offset)
		uncommitted = append(uncommitted, message)
		if time.Since(committedAt) > 200*time.Millisecond {
			printError(reader.CommitMessages(ctx, uncommitted...))
			uncommitted, committedAt = nil, time.Now()
		}
	}
	printError(reader.Close())
}

func main() {
	log.SetFlags(0)
	sarama.Logger = log.Default()
	map[string]func(){
		"sarama produce": produceWithSarama, "sarama consume": consumeWithSarama,
		"franz-go produce": produceWithFranzGo, "franz-go consume": consumeWithFranzGo,
		"kafka-go produce": produceWithKafkaGo, "kafka-go consume": consumeWithKafkaGo,
	}[os.Args[1]+" "+os.Args[2]]()
}
