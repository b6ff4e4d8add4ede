/* The markers of the transactions that were open in adopted topics. Event-loop thread only. */
#pragma once

struct transactions;

/* Starts to write the markers that the partitions which this broker leads still lack. Call it
 * after the broker has become a leader, if STORED_ADOPTED_TRANSACTIONS has rows. */
void adopted_transactions_end(struct transactions *service);
