/* Decides which brokers may receive new replicas, and keeps the cordoned log directories (KIP-1066)
 * in their registrations up to date.
 *
 * A drain cordons all directories of its broker in the registration only. cordoned.log.dirs is
 * never written, so the operator's own cordons apply again when the drain's row is deleted. */
#pragma once

#include "broker/controller/brokers/disk_usage.h"

struct record_list;

/* Returns true if the broker is draining or drained, or all its online directories are cordoned. */
bool cordons_exclude_broker(const struct image *image, const struct image_broker *broker);
/* Returns the number of registered brokers that are not excluded. Fenced ones count. */
int32_t cordons_count_usable_brokers(const struct image *image);
/* Handles the directories that a heartbeat reports as cordoned; `count` is -1 if it has no report.
 * Returns the number of cordoned directories if it added a record, and otherwise -1. */
int32_t cordons_update(const struct image *image, const struct image_broker *broker,
                       const struct uuid *reported, int32_t count, struct record_list *records);
/* Lifts a drain's cordons in the batch that deletes its row. If this controller has not heard from
 * the broker, they remain until its next heartbeat. */
void cordons_lift_drain(const struct image *image, const struct disk_usage *usage,
                        int32_t broker_id, struct record_list *records);
