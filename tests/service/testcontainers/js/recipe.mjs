import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { KafkaContainer } from "@testcontainers/kafka";
import { Wait } from "testcontainers";

const runTests = (servers) => promisify(execFile)(process.env.ROUND_TRIP, [servers]);

// RECIPE
