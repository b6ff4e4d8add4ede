// Usage: deserialize.js REGISTRY_URL HEX... Prints each value as KafkaJS's registry client reads it.
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');

async function main(host, ...values) {
  const registry = new SchemaRegistry({ host });
  for (const value of values) {
    console.log(JSON.stringify(await registry.decode(Buffer.from(value, 'hex'))));
  }
}

main(...process.argv.slice(2));
