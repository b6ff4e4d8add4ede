// Sarama's producer with its default settings. tests/bench/default_clients.py describes the input and the output.
//
// Usage: sarama_load BOOTSTRAP TOPIC RECORD_BYTES
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/IBM/sarama"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func runRound(producer sarama.AsyncProducer, value sarama.ByteEncoder, seconds float64, maxInFlight, maxRecords int) map[string]any {
	var latenciesMs []float64
	var next *sarama.ProducerMessage
	start, sent := time.Now(), 0
	for {
		var input chan<- *sarama.ProducerMessage
		if sent-len(latenciesMs) < maxInFlight && sent < maxRecords && time.Since(start).Seconds() < seconds {
			input = producer.Input()
			next = &sarama.ProducerMessage{Topic: os.Args[2], Value: value, Metadata: time.Now()}
		} else if sent == len(latenciesMs) {
			return map[string]any{"seconds": time.Since(start).Seconds(), "latencies_ms": latenciesMs}
		}
		select {
		case input <- next:
			sent++
		case message := <-producer.Successes():
			latenciesMs = append(latenciesMs, time.Since(message.Metadata.(time.Time)).Seconds()*1000)
		case failure := <-producer.Errors():
			log.Fatal(failure)
		}
	}
}

func main() {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // This only shows the acknowledgements to the application.
	producer := must(sarama.NewAsyncProducer(os.Args[1:2], config))
	value := make([]byte, must(strconv.Atoi(os.Args[3])))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var seconds float64
		var maxInFlight, maxRecords int
		must(fmt.Sscan(lines.Text(), &seconds, &maxInFlight, &maxRecords))
		fmt.Printf("%s\n", must(json.Marshal(runRound(producer, value, seconds, maxInFlight, maxRecords))))
	}
}
