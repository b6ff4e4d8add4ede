// Tests kafkajs: topic creation, produce, group consumption, offset commit, deletion and transactions.
const { Kafka, CompressionTypes, logLevel } = require('kafkajs')
const assert = require('assert')

const [address] = process.argv.slice(2)
const TOPIC = 'interop-kafkajs', GROUP = 'group-kafkajs', COUNT = 600
const kafka = new Kafka({ clientId: 'interop', brokers: [address], logLevel: logLevel.ERROR })

async function consume (expected, quietMs, topic = TOPIC) {
  const consumer = kafka.consumer({ groupId: GROUP })
  const got = []
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await new Promise((resolve, reject) => {
    const timer = setTimeout(() => expected ? reject(new Error(`only ${got.length} records`)) : resolve(), quietMs)
    consumer.run({
      eachMessage: async ({ message }) => {
        got.push(message)
        if (expected && got.length === expected) { clearTimeout(timer); setTimeout(resolve, 300) }
      }
    }).catch(reject)
  })
  await consumer.disconnect()
  return got
}

// Aborts the second of three transactions. The first two also commit an offset.
async function testTransactions (admin) {
  const topic = 'interop-kafkajs-transactions'
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, replicationFactor: 1 }] })
  const producer = kafka.producer({ transactionalId: topic, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (const value of ['1', '2', '3']) {
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages: [{ value }] })
    if (value !== '3') await transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions: [{ partition: 0, offset: value }] }] })
    await (value === '2' ? transaction.abort() : transaction.commit())
  }
  await producer.disconnect()
  assert.deepStrictEqual((await consume(2, 60000, topic)).map(message => String(message.value)), ['1', '3'])
  assert.strictEqual((await admin.fetchOffsets({ groupId: topic, topics: [topic] }))[0].partitions[0].offset, '1')
}

async function main () {
  const admin = kafka.admin()
  await admin.connect()
  assert(await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3, replicationFactor: 1 }] }))
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (let i = 0; i < COUNT; i += 50) {
    const messages = []
    for (let j = i; j < i + 50; j++) messages.push({ key: `k${j % 7}`, value: `${j}`, headers: { n: `${j}` } })
    await producer.send({ topic: TOPIC, messages, compression: i % 100 ? CompressionTypes.GZIP : CompressionTypes.None })
  }
  await producer.disconnect()
  const got = await consume(COUNT, 60000)
  assert.strictEqual(got.length, COUNT)
  const order = {}
  for (const message of got) {
    const n = Number(message.value)
    assert.strictEqual(String(message.headers.n), String(n))
    assert((order[message.key] ?? -1) < n)
    order[message.key] = n
  }
  const [{ partitions }] = await admin.fetchOffsets({ groupId: GROUP, topics: [TOPIC] })
  assert.strictEqual(partitions.reduce((sum, p) => sum + Number(p.offset), 0), COUNT)
  assert((await admin.listGroups()).groups.some(g => g.groupId === GROUP))
  assert.strictEqual((await admin.describeGroups([GROUP])).groups[0].state, 'Empty')
  assert.strictEqual((await consume(0, 6000)).length, 0)
  await admin.deleteGroups([GROUP])
  await admin.deleteTopics({ topics: [TOPIC] })
  await testTransactions(admin)
  await admin.disconnect()
  console.log('OK')
}
main().then(() => process.exit(0), error => { console.error(error); process.exit(1) })
