// Failover client for kafkajs. It produces the numbers 0..COUNT-1 idempotently, number N to partition N modulo 3,
// and consumes and commits them in a group.
//   failover_client.js BROKERS TOPIC GROUP COUNT PER_SECOND
const { Kafka, logLevel } = require('kafkajs')

const [brokers, topic, groupId, COUNT, PER_SECOND] = process.argv.slice(2)
const count = Number(COUNT), perSecond = Number(PER_SECOND)
const kafka = new Kafka({ clientId: 'failover_client', brokers: brokers.split(','), logLevel: logLevel.NOTHING, retry: { retries: 30, maxRetryTime: 2000 } })
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))

async function main () {
  const seen = new Set()
  let got = 0
  const began = Date.now()
  const consumer = kafka.consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    autoCommitThreshold: 200,
    eachMessage: async ({ message }) => { seen.add(Number(message.value)); got++ }
  })
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (let next = 0; next < count;) {
    const due = Math.min(count, (Date.now() - began) * perSecond / 1000)
    const messages = [[], [], []]
    for (; next < due; next++) messages[next % 3].push({ partition: next % 3, value: `${next}` })
    // Use one send() per partition. kafkajs tracks retries by broker, so it loses the messages of a partition that moves
    // to a broker that has already responded (its src/producer/sendMessages.js).
    for (const batch of messages) if (batch.length) await producer.send({ topic, messages: batch, acks: -1 })
    await sleep(20)
  }
  while (seen.size < count) {
    if (Date.now() - began > 90000) throw new Error(`${seen.size} records consumed before the 90 s timeout`)
    await sleep(50)
  }
  await consumer.disconnect()
  await producer.disconnect()
  console.log(`${count} numbers, ${got} read by the group`)
}
main().then(() => process.exit(0), error => { console.error(error); process.exit(1) })
