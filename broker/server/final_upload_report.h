/* The broker's part of controller/topics/final_uploads.c. It keeps no state: while a deletion
 * waits, each heartbeat repeats the whole report. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct broker_heartbeat_request;

/* Returns true if a deletion waits for a report. */
bool final_upload_report_is_due(const struct broker *broker);
/* Starts the uploads of the partitions that this broker leads, and adds the finished ones. */
void final_upload_report_fill(struct broker *broker, struct broker_heartbeat_request *request);
/* Returns the delay until the next heartbeat, which is at most `delay_ms`. */
int64_t final_upload_report_delay_ms(const struct broker *broker, int64_t delay_ms);
