// A producer with acks=0. tests/interop/test_acks_zero.py describes the input and the output.
// Usage: acks_zero_producer kafka-go|sarama|franz-go BROKERS TOPIC
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// The Writer keeps its defaults, of which acks=0 is one. Each call takes the values that have arrived.
func writeWithKafkaGo(brokers []string, topic string, values chan []byte) {
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic}
	for value := range values {
		messages := []kafka.Message{{Value: value}}
		for range len(values) {
			messages = append(messages, kafka.Message{Value: <-values})
		}
		if err := writer.WriteMessages(context.Background(), messages...); err != nil {
			fmt.Println(err)
		}
	}
	must(0, writer.Close())
}

func writeWithSarama(brokers []string, topic string, values chan []byte) {
	config := sarama.NewConfig()
	config.Producer.RequiredAcks = sarama.NoResponse
	config.Producer.Return.Successes = true
	producer := must(sarama.NewSyncProducer(brokers, config))
	for value := range values {
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value)}); err != nil {
			fmt.Println(err)
		}
	}
	must(0, producer.Close())
}

func writeWithFranzGo(brokers []string, topic string, values chan []byte) {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()))
	for value := range values {
		client.Produce(context.Background(), &kgo.Record{Topic: topic, Key: value, Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				fmt.Println(err)
			}
		})
	}
	must(0, client.Flush(context.Background()))
	client.Close()
}

func main() {
	values := make(chan []byte, 100000)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			values <- []byte(lines.Text())
		}
		close(values)
	}()
	write := map[string]func([]string, string, chan []byte){
		"kafka-go": writeWithKafkaGo, "sarama": writeWithSarama, "franz-go": writeWithFranzGo}[os.Args[1]]
	write(strings.Split(os.Args[2], ","), os.Args[3], values)
}
