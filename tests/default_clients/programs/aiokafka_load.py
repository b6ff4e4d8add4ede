"""aiokafka's producer with its default settings. tests/bench/default_clients.py describes the input and the output.

Usage: aiokafka_load.py BOOTSTRAP TOPIC RECORD_BYTES
"""

import asyncio
import collections
import json
import sys
import time

from aiokafka import AIOKafkaProducer

BOOTSTRAP, TOPIC, VALUE = sys.argv[1], sys.argv[2], bytes(int(sys.argv[3]))


async def run_round(producer, seconds, max_in_flight, max_records):
    start, in_flight, latencies_ms = time.monotonic(), collections.deque(), []

    async def await_oldest():
        sent_at, delivery = in_flight.popleft()
        await delivery
        latencies_ms.append((time.monotonic() - sent_at) * 1000)

    while (now := time.monotonic()) - start < seconds and len(in_flight) + len(latencies_ms) < max_records:
        in_flight.append((now, await producer.send(TOPIC, VALUE)))
        if len(in_flight) == max_in_flight:
            await await_oldest()
    while in_flight:
        await await_oldest()
    return {'seconds': time.monotonic() - start, 'latencies_ms': latencies_ms}


async def main():
    async with AIOKafkaProducer(bootstrap_servers=BOOTSTRAP) as producer:
        while words := (await asyncio.to_thread(sys.stdin.readline)).split():
            print(json.dumps(await run_round(producer, float(words[0]), int(words[1]), int(words[2]))), flush=True)


asyncio.run(main())
