// A producer with acks=0. tests/interop/test_acks_zero.py describes the input and the output.
// Usage: acks_zero_producer.js BROKERS TOPIC
const readline = require('node:readline')
const { Kafka, logLevel, Partitioners } = require('kafkajs')

const [brokers, topic] = process.argv.slice(2)

async function main() {
  const kafka = new Kafka({ brokers: brokers.split(','), logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for await (const value of readline.createInterface({ input: process.stdin })) {
    await producer.send({ topic, acks: 0, messages: [{ key: value, value }] }).catch(error => console.log(`${error}`))
  }
  await producer.disconnect()
}

main()
