// The franz-go client of ../../test_secure_clients.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func run(name, address, method, secret string) {
	check := func(err error) {
		if err != nil {
			log.Fatalf("%s: %v", name, err)
		}
	}
	ca, err := os.ReadFile(os.Args[1])
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	options := []kgo.Opt{kgo.SeedBrokers(address), kgo.DialTLSConfig(config), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
		kgo.MetadataMinAge(100 * time.Millisecond)}
	switch method {
	case "MTLS":
		certificate, err := tls.LoadX509KeyPair(os.Args[2], os.Args[2])
		check(err)
		config.Certificates = []tls.Certificate{certificate}
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: name, Pass: secret}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: name, Pass: secret}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: name, Pass: secret}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(oauth.Auth{Token: secret}.AsMechanism()))
	}
	client, err := kgo.NewClient(options...)
	check(err)
	ctx := context.Background()
	err = client.ProduceSync(ctx, &kgo.Record{Topic: "forbidden-" + name}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		log.Fatalf("%s: expected an authorization error, got %v", name, err)
	}
	for number := 0; ; number++ {
		check(client.ProduceSync(ctx, &kgo.Record{Topic: name, Value: fmt.Append(nil, number)}).FirstErr())
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { fmt.Printf("%s %s\n", name, record.Value) })
		time.Sleep(100 * time.Millisecond)
	}
}

func main() {
	for _, argument := range os.Args[3:] {
		fields := strings.Split(argument, ",")
		go run(fields[0], fields[1], fields[2], fields[3])
	}
	select {}
}
