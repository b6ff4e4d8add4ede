// KafkaJS with its default settings. tests/default_clients/clients.py describes the input and the output.
// Usage: client.js produce|consume BOOTSTRAP TOPIC
const { Kafka } = require('kafkajs')

const [role, bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ brokers: bootstrap.split(',') })

async function produce() {
  const producer = kafka.producer()
  await producer.connect()
  for await (const lines of process.stdin.setEncoding('utf8')) {
    // The records of one send() share a key. With several partitions, KafkaJS's own retries can drop records.
    const values = lines.trim().split('\n')
    await producer.send({ topic, messages: values.map(value => ({ key: values[0], value })) }).then(
      () => values.forEach(value => console.log(`acknowledged ${value}`)),
      error => values.forEach(value => console.log(`failed ${value} ${error}`)))
  }
}

async function consume() {
  const consumer = kafka.consumer({ groupId: topic })
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    console.log(`error ${payload.error}`)
    if (!payload.restart) process.exit(1)
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic] })
  await consumer.run({ eachMessage: async ({ partition, message }) => console.log(`received ${message.value} ${partition} ${message.offset}`) })
  await process.stdin.toArray()
  await consumer.disconnect()
}

// An unhandled rejection ends the process.
({ produce, consume })[role]().then(() => process.exit(0))
