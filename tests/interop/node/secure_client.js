// The KafkaJS client of ../test_secure_clients.py.
const assert = require('assert')
const fs = require('fs')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const [ca, keystore] = process.argv.slice(2, 4).map(path => fs.readFileSync(path))

async function run(name, address, method, secret) {
  const config = { brokers: [address], ssl: { ca, family: 4 }, connectionTimeout: 30000, reauthenticationThreshold: 1000, logLevel: logLevel.NOTHING }
  if (method === 'MTLS') {
    Object.assign(config.ssl, { key: keystore, cert: keystore })
  } else if (method !== 'TLS') {
    config.sasl = { mechanism: method, username: name, password: secret, oauthBearerProvider: async () => ({ value: secret }) }
  }
  const kafka = new Kafka(config)
  const newProducer = retries => kafka.producer({ retry: { retries }, createPartitioner: Partitioners.DefaultPartitioner })
  const [denied, producer] = [newProducer(0), newProducer(5)]
  const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 500 })
  await Promise.all([denied, producer, consumer].map(client => client.connect()))
  await assert.rejects(denied.send({ topic: 'forbidden-' + name, messages: [{ value: 'x' }] }), /Topic authorization failed/)
  await consumer.subscribe({ topic: name, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => console.log(`${name} ${message.value}`) })
  for (let number = 0; ; number++) {
    await producer.send({ topic: name, messages: [{ value: String(number) }] })
    await new Promise(resolve => setTimeout(resolve, 100))
  }
}

// An unhandled rejection ends the process.
process.argv.slice(4).forEach(argument => run(...argument.split(',')))
